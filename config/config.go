// Package config reads the settings of an instance and its pipeline: file, environment and flags, over defaults.
//
// The Config struct is the one place where a setting is described. Its tags give the key, the
// default, the bounds and the meaning; reading, the reference in docs/reference/configuration.md
// and the schema for editors all follow them. The sections sources, operators and sinks, whose
// names are the user's own, are described by the tables in pipeline.go and by the definitions of
// the verbs.
//
// # Terms
//
//   - A key is one setting. Its path names it from the top of the file, as in kafka.sasl.password.
//   - A layer is where a value comes from: flag, environment, file or default, in that precedence.
//   - A document is the parsed file. It collects faults, which are validation errors or warnings
//     with a position, so that all of them are reported at once.
//   - An error is unresolved if another machine may not have it, such as an unset variable.
//   - The validate functions take a checker. check(ok, path, message) reports the message at that
//     key unless ok is true, so each condition describes the valid case.
//   - A secret key KEY has a twin, KEY_file, that names a file with the value. A field follows
//     that file if it reads the file again after a change; see rotation.go.
//   - A script is a job, or a part of one, in SQL. It is lowered (translated) to the keys of a
//     pipeline file; see sql.go.
//   - A trial run, such as that of weir dev, runs the pipeline on this machine without the
//     settings of its deployment; see local.go.
//   - The reference is docs/reference/configuration.md, which reference.go generates.
package config

import (
	"runtime"
	"time"

	"github.com/weirstream/weir/internal/base/tcp"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/topology"
)

// Config is everything that an instance is started with.
//
// The tags: key is the name within the section; default, min and max are written as in a file; enum lists the allowed
// words; secret values are never shown and can be read from the file that KEY_file names; flag is the name of the
// command line flag; doc ends up in the reference. Beside a secret field NAME is a field NAMEFile
// of type *secret.Text, which follows that file.
type Config struct {
	Job         string `key:"job" flag:"job" doc:"Name of the job, used for the consumer group, the transactional IDs and the ledger topic. Letters, digits, dot, dash and underscore. A different name is a different job: it starts with empty state, reads its input from each source's start position, and writes all results again."`
	Instance    string `key:"instance" flag:"instance" doc:"Name of this process in logs and status; the default is the host name."`
	Parallelism int    `key:"parallelism" default:"0" min:"0" max:"1024" flag:"parallelism" doc:"Subtasks per instance, each a goroutine that processes a subset of the keys; 0 lets Weir choose from the cores, the memory and the partitions. With a cluster section it must be set, to the same value on all instances."`

	ShutdownTimeout time.Duration `key:"shutdown_timeout" default:"25s" min:"1s" flag:"shutdown-timeout" doc:"Time for a graceful shutdown, which commits the last checkpoint or aborts the open transactions. Keep it below the time until SIGKILL, such as Kubernetes' terminationGracePeriodSeconds of 30 s."`

	Kafka      Kafka      `key:"kafka"`
	Checkpoint Checkpoint `key:"checkpoint"`
	Savepoints Savepoints `key:"savepoints"`
	State      State      `key:"state"`
	Memory     Memory     `key:"memory"`
	Exchange   Exchange   `key:"exchange"`
	Compiler   Compiler   `key:"compiler"`
	Optimizer  Optimizer  `key:"optimizer"`
	Restart    Restart    `key:"restart"`
	HTTP       HTTP       `key:"http"`
	Log        Log        `key:"log"`
	Tracing    Tracing    `key:"tracing"`
	Cluster    Cluster    `key:"cluster"`

	SchemaRegistry SchemaRegistry `key:"schema_registry"`

	// Spec is the pipeline as written, Graph the same checked and compiled.
	Spec  topology.Spec
	Graph *topology.Graph

	// Warnings describe likely mistakes in the file or the environment that do not prevent a start.
	// They are set only for a valid configuration.
	Warnings []Fault

	// Network replaces the system's TCP network. It is nil except in Weir's own tests.
	Network tcp.Network

	// clusters has the entries of kafka_clusters; see KafkaClusters.
	clusters map[string]*Config
	// origins tells, by path, where the value of each key comes from.
	origins map[string]Origin
	// storeDir is the directory of the default stores. It is "" if checkpoint.store is set.
	storeDir string
	// keyed caches the number of steps with state, which keyedOperators counts. It is nil except in
	// the copy of a Config that the method Within returns.
	keyed *int
	// doc is the parsed file. It is kept so that errors found after loading can name line and
	// column.
	doc *document
	// catalog holds the schemas of sources and sinks. It is nil until LoadSchemas.
	catalog *serde.Catalog
}

// Checkpoint configures the interval, the store and the processing guarantee of checkpoints.
type Checkpoint struct {
	Interval         time.Duration `key:"interval" default:"1s" min:"10ms" max:"1h" flag:"checkpoint-interval" doc:"Time between two checkpoints; results become visible to read_committed readers at each. The first one comes 100ms after the start, so that a short stop does not cost an interval."`
	IdleInterval     time.Duration `key:"idle_interval" default:"1m" min:"0s" max:"1h" doc:"Time between two checkpoints while the job reads no records; 0 keeps interval. The first record ends the pause. Weir uses a shorter time if kafka.transaction_timeout is less than about 1.6 times this value for each of the transactional_ids."`
	Store            string        `key:"store" flag:"checkpoint-store" doc:"Location of checkpoints and savepoints, as a URL: file:///PATH for a directory, s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or abfss://CONTAINER@HOST/PREFIX for a bucket that checkpoint.s3, gcs or azure configures, or kafka://TOPIC for a topic at kafka.brokers. The job cannot resume without it, so it must outlive the machine. The default is kafka://JOB-weir-checkpoints. It is file:///var/lib/weir/checkpoints for a bounded run, with at_least_once, and for a job that has its checkpoints there."`
	Guarantee        string        `key:"guarantee" default:"exactly_once" enum:"exactly_once|at_least_once" doc:"exactly_once writes each checkpoint's results in one transaction; at_least_once uses no transactions, so results are visible at once and may be repeated after a failure."`
	Alignment        string        `key:"alignment" default:"aligned" enum:"aligned|unaligned" doc:"Barrier handling at an operator with several inputs: aligned blocks an input until the other barriers arrive; unaligned does not wait and stores the in-flight records in the checkpoint, so their results may reach one output a checkpoint later than another."`
	AlignmentTimeout time.Duration `key:"alignment_timeout" default:"0s" min:"0s" max:"1h" doc:"Time after which an aligned checkpoint becomes unaligned. 0 means never, or 1s in a pipeline with call or retry."`
	Keep             int           `key:"keep" default:"3" min:"2" max:"10000" doc:"Number of committed checkpoints to retain."`
	MaxInFlight      int           `key:"max_in_flight" default:"3" min:"1" max:"16" doc:"Concurrent checkpoints between barrier and commit; with exactly_once, at most transactional_ids minus one. At the limit the next barrier waits, and results continue into the open transaction."`
	TransactionalID  int           `key:"transactional_ids" default:"3" min:"2" max:"64" doc:"Transactional IDs that the job uses in rotation, so that the next transaction is open before the previous one has ended; three for intervals below 100ms."`
	S3               S3            `key:"s3"`
	GCS              gcsSection    `key:"gcs"`
	Azure            azureSection  `key:"azure"`
}

// Unaligned is the value of Checkpoint.Alignment for unaligned checkpoints.
const Unaligned = "unaligned"

// Optimizer chooses the rules that make the plan cheaper.
type Optimizer struct {
	Rules       bool `key:"rules" default:"true" doc:"Apply the rules that weir plan lists, such as not sorting a sorted stream, and use the fast path for records. They change no result. The value may change at any restart, and may differ between instances."`
	PruneState  bool `key:"prune_state" default:"false" doc:"Let joins and buffers store only the fields that the pipeline reads, and new SQL joins only the rows that can match. A later change that needs other fields or rows is refused unless that state is dropped, and so is turning this off. It must be the same on all instances."`
	PruneTables bool `key:"prune_tables" default:"false" doc:"Turn prune_state on, and let new tables of sources and joins store only the fields that the pipeline reads. State reads and recomputations then lack the other fields."`
	SQLRules    int  `key:"sql_rules" default:"0" min:"0" max:"1" doc:"Version of the rules that made this pipeline from SQL, or 0. A script sets it, EXPLAIN prints it, and checkpoints record it. With 1, all keys of the section compiler default to true."`
}

// State says where keyed state lives.
type State struct {
	Backend  string `key:"backend" default:"pebble" enum:"pebble|memory|fs" flag:"state-backend" doc:"pebble holds more than fits into memory; fs keeps tables in memory and checkpoints them as files; memory puts them into the checkpoint's manifest and is for a few MiB."`
	Dir      string `key:"dir" default:"/var/lib/weir/state" flag:"state-dir" doc:"Directory of the working state. It may be lost, because checkpoints hold all state; keeping it makes a restart faster. A user who cannot write to the default gets ~/.local/state/weir/state."`
	Snapshot string `key:"snapshot" default:"async" enum:"async|sync" doc:"async continues processing while a checkpoint's state is written, and copies entries that change meanwhile; sync pauses until the state is written. The results are the same."`
	Cache    Size   `key:"cache" default:"256MiB" min:"1MiB" doc:"Memory for this instance's state tables, beyond which pebble evicts entries to disk. Without a value here, the cache gets what a memory limit leaves; without a limit, it gets up to an eighth of the machine's memory and at most 2GiB. The default shown applies in Kubernetes without a limit, and where the memory is unknown. Each operator with state needs 1MiB per subtask."`

	ReadCache Size `key:"read_cache" default:"64MiB" min:"8MiB" doc:"Memory for reads of state over HTTP, beside state.cache. It is used only from the first read until five minutes after the last. With a memory limit, Weir uses at most an eighth of that limit. Loaded views have a second cache of this size, and buffers of five eighths of it."`
}

// Exchange limits the in-flight data between subtasks.
type Exchange struct {
	Buffer Size `key:"buffer" default:"1MiB" min:"4KiB" doc:"Memory for the batches in one channel between two subtasks; beyond it the sender pauses. A channel to a slow operator holds less. More than five subtasks or a tight memory.limit lower the default."`
}

// Restart is the pause between two attempts of a job.
type Restart struct {
	Min time.Duration `key:"min_pause" default:"200ms" min:"10ms" doc:"Initial backoff before a restart after a failure; it doubles each time."`
	Max time.Duration `key:"max_pause" default:"30s" min:"10ms" doc:"Maximum backoff between two attempts."`
}

// Log says what is logged, and how.
type Log struct {
	Level  string `key:"level" default:"info" enum:"debug|info|warn|error" flag:"log-level" doc:"Minimum severity that is logged."`
	Format string `key:"format" default:"text" enum:"text|json" flag:"log-format" doc:"Format of the log lines."`
}

// Subtasks returns the number of subtasks per instance: Parallelism, or the number of cores if that
// is 0. Weir's commands may lower that default to fit the memory limit (Config.Within) and the
// partition counts (UsefulSubtasks).
func (c *Config) Subtasks() int {
	if c.Parallelism == 0 {
		return runtime.GOMAXPROCS(0)
	}
	return c.Parallelism
}

// JobSubtasks returns the number of subtasks of the whole job: Subtasks for each expected instance.
func (c *Config) JobSubtasks() int {
	if !c.Cluster.Enabled {
		return c.Subtasks()
	}
	return c.Subtasks() * c.Cluster.Expect
}
