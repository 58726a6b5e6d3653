// Package sinkkeys translates a key of a sink's former table into the key of its new table that has
// the same key in the topic. A backfill can then delete the rows that only the former table had.
//
// Suppose that a topic has the key {"id":7}. The former table had that row under the key 7, and the
// new table would have it under [7]. The backfill must look for [7], and write a tombstone if there
// is no such row. [Translate] derives the expression that makes [7] of 7.
//
// A backfill scans stored tables after an edit, to compute new or changed operators and sinks
// again. "Former" refers to the pipeline before the edit. The parameters was and is hold the former
// and the new key expression, and before and now hold them as SQL trees.
//
// In generated SQL, KEY() reads the whole key of a record, KEY(1) the first element of a list, and
// KEY('id') a member of an object. KEY_OBJECT('id', x) makes a key such as {"id":7}.
package sinkkeys
