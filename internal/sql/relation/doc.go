// Package relation has the graph of a checked script. Each node is a table or one step of a query.
// Package check builds the graph, and package lower writes its operators.
//
// A relation is a stream, which only appends rows, or a table, whose rows change by key
// (Facts.Updating). A column has a name in SQL and a field in the records. Its timing tells how far
// its value can lie from the event time of its record; see package eventtime. A join carries only
// those columns of an input that the query uses.
package relation
