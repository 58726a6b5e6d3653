// Package config reads the settings of an instance and its pipeline: file, environment and flags, over defaults.
//
// The Config struct is the one place where a setting is described. Its tags give the key, the default, the bounds and the
// meaning; reading, the reference in docs/configuration.md and the schema for editors all follow them. The sections
// sources, operators and sinks, whose names are the user's own, are described by the tables in pipeline.go.
package config

import (
	"runtime"
	"time"

	"github.com/weirstream/weir/topology"
)

// Config is everything that an instance is started with.
//
// The tags: key is the name within the section; default, min and max are written as in a file; enum lists the allowed
// words; secret values are never shown and can be read from the file that KEY_file names; flag is the name of the
// command line flag; doc ends up in the reference.
type Config struct {
	Job         string `key:"job" flag:"job" doc:"Name of the job: consumer group, transactional ids and ledger topic carry it. Letters, digits, dot, dash and underscore. Another name is another job: it begins with empty state, reads its input from start, and writes all results again."`
	Instance    string `key:"instance" flag:"instance" doc:"Name of this process in logs and status; the host name where it is empty."`
	Parallelism int    `key:"parallelism" default:"0" min:"0" max:"1024" flag:"parallelism" doc:"Subtasks of this instance, or of each instance of a cluster, each a goroutine that processes a share of the keys; 0 means one for each core. With a cluster section it must be set, to the same for all instances."`

	ShutdownTimeout time.Duration `key:"shutdown_timeout" default:"25s" min:"1s" flag:"shutdown-timeout" doc:"Time for a stop in order: the last checkpoint is committed, or what is open is aborted. Keep it below what sends SIGKILL, Kubernetes' terminationGracePeriodSeconds of 30 s for instance."`

	Kafka      Kafka      `key:"kafka"`
	Checkpoint Checkpoint `key:"checkpoint"`
	State      State      `key:"state"`
	Memory     Memory     `key:"memory"`
	Exchange   Exchange   `key:"exchange"`
	Restart    Restart    `key:"restart"`
	HTTP       HTTP       `key:"http"`
	Log        Log        `key:"log"`
	Cluster    Cluster    `key:"cluster"`

	// Spec is the pipeline as written, Graph the same checked and compiled.
	Spec  topology.Spec
	Graph *topology.Graph

	// Warnings describe likely mistakes in the file or the environment that do not prevent a start.
	// They are set only for a valid configuration.
	Warnings []Fault

	origins map[string]Origin
}

// Checkpoint says how often, where to and with which guarantee.
type Checkpoint struct {
	Interval         time.Duration `key:"interval" default:"1s" min:"10ms" max:"1h" flag:"checkpoint-interval" doc:"Time between two checkpoints; results become visible to read_committed readers at each. The first one comes 100ms after the start, so that a short stop does not cost an interval."`
	Store            string        `key:"store" default:"file:///var/lib/weir/checkpoints" flag:"checkpoint-store" doc:"Where the checkpoints are: a folder, file:///PATH, or a bucket, s3://BUCKET/PREFIX, whose server the section checkpoint.s3 describes. Savepoints are there too. A folder is as safe as its disk: without it the job cannot go on, so let it be a volume or a bucket that outlives the machine."`
	Guarantee        string        `key:"guarantee" default:"exactly_once" enum:"exactly_once|at_least_once" doc:"exactly_once writes each checkpoint's results in one transaction; at_least_once writes without, visible at once and repeated after a failure."`
	Alignment        string        `key:"alignment" default:"aligned" enum:"aligned|unaligned" doc:"How barriers meet at an operator of several inputs: aligned holds an input back until the others have caught up; unaligned waits for nothing, and the checkpoint stores the records that were on their way between subtasks, whose results may come one checkpoint later in one output than in another."`
	AlignmentTimeout time.Duration `key:"alignment_timeout" default:"0s" min:"0s" max:"1h" doc:"Time after which an aligned barrier goes on unaligned; 0 is never."`
	Keep             int           `key:"keep" default:"3" min:"2" max:"10000" doc:"Committed checkpoints that are kept."`
	MaxInFlight      int           `key:"max_in_flight" default:"3" min:"1" max:"16" doc:"Checkpoints between barrier and commit, of which exactly_once has at most one less than transactional_ids; with that many open the next barrier waits, and results go on into the open transaction."`
	TransactionalID  int           `key:"transactional_ids" default:"3" min:"2" max:"64" doc:"Transactional ids that the job takes in turn, so that the next transaction is at hand before the last is settled; three for intervals below 100ms."`
	S3               S3            `key:"s3"`
}

// Unaligned is the Checkpoint.Alignment under which barriers overtake records.
const Unaligned = "unaligned"

// State says where keyed state lives.
type State struct {
	Backend  string `key:"backend" default:"pebble" enum:"pebble|memory|fs" flag:"state-backend" doc:"pebble holds more than fits into memory; fs keeps tables in memory and checkpoints them as files; memory puts them into the checkpoint's manifest and is for a few MiB."`
	Dir      string `key:"dir" default:"/var/lib/weir/state" flag:"state-dir" doc:"Folder of the working state. It may be lost, for checkpoints have all of it; where it is kept, a restart is quicker."`
	Snapshot string `key:"snapshot" default:"async" enum:"async|sync" doc:"async goes on processing while a checkpoint's state is written, and keeps a copy of what changes meanwhile; sync stands still until it is written. The results are the same."`
	Cache    Size   `key:"cache" default:"256MiB" min:"1MiB" doc:"Memory for the tables of this instance, beyond which pebble moves entries to disk; with a limit of memory and no value here, what that leaves. Each aggregate needs 1MiB in each subtask."`
}

// Exchange bounds what is on its way between subtasks.
type Exchange struct {
	Buffer Size `key:"buffer" default:"1MiB" min:"4KiB" doc:"Memory for the batches in one channel between two subtasks; beyond it the sender pauses."`
}

// Restart is the pause between two attempts of a job.
type Restart struct {
	Min time.Duration `key:"min_pause" default:"200ms" min:"10ms" doc:"Pause before another attempt after a failure; doubled each time."`
	Max time.Duration `key:"max_pause" default:"30s" min:"10ms" doc:"Longest pause between two attempts."`
}

// Log says what is logged, and how.
type Log struct {
	Level  string `key:"level" default:"info" enum:"debug|info|warn|error" flag:"log-level" doc:"Least severity that is logged."`
	Format string `key:"format" default:"text" enum:"text|json" flag:"log-format" doc:"Form of a line."`
}

// Subtasks is the number of subtasks that Parallelism means.
func (c *Config) Subtasks() int {
	if c.Parallelism == 0 {
		return runtime.GOMAXPROCS(0)
	}
	return c.Parallelism
}

// JobSubtasks is the number of subtasks of the whole job, which is that of the plan: those of each instance that it expects.
func (c *Config) JobSubtasks() int {
	if !c.Cluster.Enabled {
		return c.Subtasks()
	}
	return c.Subtasks() * c.Cluster.Expect
}
