// Package status tracks what an instance knows about itself: its state, the current attempt, the
// last commit, failures, retries and warnings.
//
// The coordinator, the worker and the cluster code write to one Tracker, and the status endpoint
// reads it. None of them needs a reference to another for that.
package status
