// Package inflight takes in-flight records through an edit. [Redirect] and [Match] find their new
// destinations. [Rereading] replaces those without a destination by their input records. [Forward]
// makes in-flight records of waiting records that have no place in the new state.
//
// A checkpoint has in-flight records if its barrier has overtaken them, or if they were waiting for
// a service. It files them under a destination, such as "operator total by shop (price int)"; see
// physical/destination.go. A physical.Passage takes records through the stateless steps of a plan
// before the job runs, up to the next exchange between subtasks.
package inflight
