// Package ranks builds the steps that order rows: top-N, deduplication, ORDER BY and calls with
// OVER.
//
// A stream job cannot number all rows of a table, so ROW_NUMBER needs a limit, which usually comes
// from the WHERE of an outer query. Until that is seen, the query is only numbered: it has a
// relation.Numbering, whose candidates are the rows to rank. The limit then turns it into a rank.
// Without a limit, rows can be numbered only in the order of their time, by the verb over.
//
// The timing of a column tells how far its value can lie from the event time of its record; see
// package eventtime. Some steps have a second form, which relies on weaker timings, and which a
// statement takes only if it is invalid otherwise. Forms.Take reports that; see clause.StreamForms.
//
// A verb is an operation of a pipeline file. A Fine timestamp has digits below a millisecond, which
// event time cannot hold.
package ranks
