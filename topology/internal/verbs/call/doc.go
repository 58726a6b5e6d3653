// Package call defines the verb call, which sends records and timers to a user's service.
//
// # Data flow
//
// A record, or a wake-up for a key's timers, becomes an item in the backlog of a lane. A key always
// uses the same lane, and a lane has one call in flight. An idle lane turns the first items of its
// backlog into a request, and a goroutine sends that. The items stay in the backlog, and the state
// stays unchanged, until the subtask's goroutine applies the reply. A failed call therefore needs no
// undo: the lane builds a new request from its backlog.
//
// An entry is the part of a request for one key: its state and its events, which are records or a
// timer. An outcome is the part of the reply for one entry. An outage is a failure for which no event
// is blamed, so the lane waits and repeats the call.
//
// The dispatcher runs the lanes. What depends on whether the operator has a key is in stateful and
// stateless. A Fetcher runs the same dispatcher against a database, for the verb lookup.
//
// # Load
//
// The lanes of all subtasks take turns at one service.Throttle, which sets the number and the size of
// the calls. A lane's own limits only search for an event that makes calls fail.
//
// # Checkpoints
//
// At any moment between two calls of its methods, the operator consists of its state and its
// backlogs. An unaligned barrier stores the backlogs as in-flight records, and wake-ups travel among
// them as marked records.
//
// # Event time
//
// Package keyed releases records in the order of their due times. A reply may set a timer before
// records that are in the backlog already, so a key's timers are checked before each of its items.
// docs/internals/decisions/011-calls.md explains why an entry ends where a timer might fire.
//
// # The verb apply
//
// The verb apply uses the same lanes for the functions of SQL. Their items have only the arguments.
// The records wait in one queue of the applier, and leave it in the order of their arrival.
package call
