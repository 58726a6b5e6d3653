package sidecar

import (
	"github.com/weirstream/weir/sidecar/internal/instance/osprocess"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

type (
	// Settings are what an instance runs with.
	Settings = settings.Settings
	// Timeouts bound how long the job waits for brokers, stores and a shutdown.
	Timeouts = settings.Timeouts
	// Checkpointing configures how often checkpoints are taken and where they are stored.
	Checkpointing = settings.Checkpointing
	// State configures the storage of keyed state.
	State = settings.State
	// Buffers limit the memory for records in transit.
	Buffers = settings.Buffers
	// Restart bounds the pause between two attempts.
	Restart = settings.Restart
	// Clustering configures how the instances of a job find each other.
	Clustering = settings.Clustering
	// Restore selects the checkpoint or savepoint that a job starts from.
	Restore = settings.Restore
)

// LimitMemory tunes the garbage collector to keep the process small, and below limit bytes unless
// limit is 0. A main function calls it once, before New. GOGC takes precedence if it is set, and so
// does GOMEMLIMIT if limit is 0.
func LimitMemory(limit int64) { osprocess.LimitMemory(limit) }
