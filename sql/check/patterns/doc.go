// Package patterns checks MATCH_RECOGNIZE.
//
// It builds a relation.Recognize, which runs as the verb match of a pipeline file. That verb
// computes only simple values over the rows of a pattern variable, such as the last price of A. So
// each such value in DEFINE or MEASURES becomes a field (a relation.MatchValue), and the rest of
// the expression reads those fields; see scope.go.
//
// The timing of a column tells how far its value can lie from the event time of its record; see
// package eventtime.
package patterns
