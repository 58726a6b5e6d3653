// Package sinkkeys translates a key of a sink's former table into the key of its new table that has
// the same key in the topic. A backfill can then delete the rows that only the former table had.
package sinkkeys
