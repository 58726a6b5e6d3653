// Package clause has what the clauses of a query share: the input, the names in scope, the hints,
// and the limits of the script.
//
// To check a clause is to resolve its names and types, and to build its steps, which are nodes of
// the graph of package relation. The timing of a column tells how far its value can lie from the
// event time of its record; see package eventtime. The weight of an expression is its size with all
// views written out, and the limits bound it.
package clause
