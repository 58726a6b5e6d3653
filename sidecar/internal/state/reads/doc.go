// Package reads answers lookups of keyed state at a running instance.
//
// Every instance reads the files of committed checkpoints from the checkpoint store, whichever
// instance owns the key. No peer is asked and no subtask is involved, so lookups continue during a
// restart or a rebalance.
//
// # Goroutines
//
// The first lookup starts a follower (follower.go). It waits for a later commit, preloads that
// checkpoint into the cache, and only then makes it the current one. A lookup uses the checkpoint
// that is current when it begins, so it does not wait for new files. One more goroutine for each
// replaced checkpoint closes that after its last lookup. Without lookups the follower ends and frees
// the cache.
//
// # Collected checkpoints
//
// The job deletes (collects) its old checkpoints. A pin, a file in the checkpoint store that
// prevents that, would cost two writes for each instance and checkpoint, so there is none. A lookup
// that needs a deleted file begins again with a later checkpoint.
package reads
