// Package joins chooses the kind, the keys and the time bounds of a join. It also builds lookups
// and UNNEST.
//
// Package relation lists the kinds. A regular join stores both sides and updates its results. An
// interval join has time bounds, and so can drop old rows. A temporal join, written FOR SYSTEM_TIME
// AS OF, reads a table at one time. The timing of a column tells how far its value can lie from the
// event time of its record; see package eventtime.
//
// A side carries a column if it stores the column and passes it on. A condition is ensured if the
// key or the time bounds make it true for every pair, so that it needs no test of its own. The
// parameter where is a function that returns the conditions of the query's WHERE over the two
// sides. A broadcast join copies its right side to every subtask.
//
// A join runs as a verb, which is an operation of a pipeline file. A side grows if it gets a
// further row for each record of a stream. A relation.Comparison is read as Right Op Left, so Op
// "<" says that the right value is the smaller one. A Fine timestamp has digits below a
// millisecond, which event time cannot hold. The weight of an expression is its size with all that
// it reads written out, which the limits of the script bound.
package joins
