// Package inflight takes in-flight records through an edit. [Redirect] and [Match] find their new
// destinations. [Rereading] replaces those without a destination by their input records. [Forward]
// makes in-flight records of waiting records that have no place in the new state.
package inflight
