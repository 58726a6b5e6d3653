// Package render formats the output of commands for a person: tables, colors, progress lines, and
// the status of a job and of its cluster.
//
// Most tables are built as rows of cells, of which the first is the header; see Table. A parameter
// called line is a result of the function lines: it writes one line of a status, with a name in the
// first column.
//
// A script is the SQL text of a job. Users know its views and tables, and not the steps that it
// compiles to, so the output names the view or the table where it can.
package render
