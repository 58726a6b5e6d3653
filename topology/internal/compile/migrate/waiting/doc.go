// Package waiting takes the records that wait in stored steps through an edit. [Plan] is the entry
// point.
//
// Records wait for a TTL only in a backlog or near an expiry; see blueprint.Backlog. No state is
// given up for such records. The restore converts them, or fails if it finds one that cannot
// continue.
package waiting
