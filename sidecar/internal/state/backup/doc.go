// Package backup creates savepoints on a schedule, and deletes old scheduled and automatic ones.
//
// A scheduled savepoint is created at the interval savepoints.every, and has its time in its name.
// An automatic one is the checkpoint that a job keeps before an edit or a rebuild. It is only a
// small record until its first use writes its files. A pin is an expiring file in the store that
// protects a checkpoint, or a savepoint that is being written, from deletion; see package
// checkpoint.
//
// One goroutine on the coordinator runs rounds. A round removes unfinished savepoints, creates one
// if it is due, and applies the retention. It copies the last committed checkpoint from the store, as
// weir savepoint create does, and shares neither a lock nor a connection with the checkpoints.
//
// The store is the only state: the next savepoint is due one interval after the time in the newest
// name. A new coordinator therefore continues the schedule.
//
// Two coordinators need no agreement. Each writes its files under the token of its own pin, and
// savepoint.json is created only if it is absent. Each deletes only savepoints that are older than
// one that it has read. At worst an interval gets two savepoints.
//
// An idle job keeps its schedule, because timers change state without input. A round creates
// nothing only if no checkpoint has been committed since the newest savepoint.
package backup
