// Package inserts fits the rows of a query to the columns and the key of the table of an INSERT.
//
// Throughout, r is the query and t is the target table. assigned has, for each column of t, the
// column of r that fills it. The rows of r are either a stream, which only appends, or change by
// key (Updating). A column's FromKey is the expression that reads it from the record's key alone,
// as is needed for a tombstone; see package relation.
package inserts
