// Package render formats the output of commands for a person: tables, colors, progress lines, and
// the status of a job and of its cluster.
package render
