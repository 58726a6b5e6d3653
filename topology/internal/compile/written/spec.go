package written

import (
	"fmt"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/base/tcp"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/verb"
)

// These types mirror the sections sources, operators and sinks of a pipeline file. Expressions and
// most options are still text. A nested section, such as time, is a verb.Arg: a tree of names and
// texts. Package topology exports the types, so a Go program can build a Spec without a file. It
// also has the definitions of the allowed keys that the comments below name, such as TimeProperty.

// Spec is a pipeline as it is written: the logical graph before anything is checked. Lists keep the order of the file.
type Spec struct {
	// Job is used to name the consumer group, the transactional IDs and the ledger, which is the
	// topic that logs commits.
	Job       string
	Sources   []SourceSpec
	Operators []OperatorSpec
	Sinks     []SinkSpec
	// SkipSecrets leaves the secrets of expressions unread. A graph that needs one can then be
	// planned and described, but Step.New returns an error.
	SkipSecrets bool
	// Network replaces the real network for connections to external services. It is nil except in
	// Weir's own tests.
	Network tcp.Network
	// NoRules turns the optimizer's rules off. PruneState is the setting optimizer.prune_state, which
	// lets joins and buffers store only the fields that the pipeline reads.
	NoRules, PruneState bool
	// PruneTables is the setting optimizer.prune_tables. It lets new tables store only the fields
	// that the pipeline reads, and implies PruneState.
	PruneTables bool
	// Places has, by name, where a SQL script defines each source, operator and sink, as in job.sql:12.
	// It is used only in messages.
	Places map[string]string
	// Names has the views and columns of that script, for messages and commands. It may be nil.
	Names *scriptnames.Names
	// Upserts names the sinks whose tables have a PRIMARY KEY in that script. In their topics, a record
	// replaces the previous one with its key, even if the sink's input is a stream.
	Upserts []string
	// NullFilters names the filters with which that script enforces NOT NULL. They count what they drop.
	NullFilters []string
	// KeyColumns has, by source, the expressions of the columns that the script declares as its Kafka
	// key. AcceptsArrival is true with 'weir.order' = 'arrival'. Both only save work; see package reorder.
	KeyColumns     map[string][]string
	AcceptsArrival bool
	// DefaultLate names the sources that have on_late: drop only because that is the default of SQL.
	// Their late records are damage. ProcTime names the sources whose event time stands for
	// PROCTIME(), so that none of their records is late, and the windows over tables whose time does.
	DefaultLate, ProcTime []string
	// Variables has the environment variables in each expression, by its path, for messages. The empty
	// path has those of the script.
	Variables map[string]envref.Variables
	// EveryUpdate is true for a job with the guarantee at_least_once. Results must then be written at
	// once, and not be held back until a checkpoint, unless the option emit asks for that.
	EveryUpdate bool
	// A Form is another pipeline for the same script, which a job may run in place of this one.
	// Reordering has the forms that run the script's joins in a better order, and is nil if there are
	// none.
	Reordering []*Form
	// InKeyOrder is the form whose lookup joins keep the records of a declared key in order. It is
	// nil unless the lookups, as they are written, would lose that order.
	InKeyOrder *Form
	// InMillis is the form that cuts timestamps to milliseconds, for the jobs that began with plan
	// version 0. It is nil unless the script has finer timestamps.
	InMillis *Form
	// SQLRules is the version of the rules that made the pipeline from a SQL script, or 0.
	SQLRules int
	// Compiler is the section compiler of the file. It is nil for the defaults, which depend on
	// SQLRules.
	Compiler *Settings
}

// SourceSpec is a topic to read.
type SourceSpec struct {
	Name  string
	Topic string
	// TopicPattern is a regular expression that selects topics by their whole name, instead of Topic.
	TopicPattern string
	// Format defaults to raw.
	Format string
	// Fields declares the types of members of JSON values; other members are of any type.
	Fields []NamedText
	// Start is where reading begins in a partition without a checkpointed offset.
	Start Start
	// OnError and DeadLetter apply to everything downstream, until an operator has its own.
	OnError, DeadLetter string
	// Time holds the keys of TimeProperty. A source without it has no event time.
	Time verb.Arg
	// OnLate is the policy for late records. LateTopic is DeadLetter if it is empty.
	OnLate, LateTopic string
	// Table is "true" for a topic that holds the changes of a table.
	Table string
	// Decoding holds the keys of DecodingProperties.
	Decoding []verb.Arg
	// File holds the keys of FileProperties.
	File []verb.Arg
	// Fill holds the keys of FillProperty.
	Fill verb.Arg
}

// OperatorSpec is one operator.
type OperatorSpec struct {
	Name string
	// Previously is the operator's former name. The operator inherits the state stored under it.
	Previously string
	// From names sources and operators.
	From []string
	// Key is the expression of the new key, set before the verb is applied; empty keeps the record's key.
	Key                 string
	OnError, DeadLetter string
	// Args holds the verb and its options. A valid operator has exactly one verb.
	Args []verb.Arg
	// Table is "true" to make the results a table, and "false" to make the changes of a table a stream.
	Table string
}

// Arg returns the verb or the option with the given key.
func (o *OperatorSpec) Arg(key string) verb.Arg { return verb.Arg{Items: o.Args}.Get(key) }

// SinkSpec is a topic to write.
type SinkSpec struct {
	Name, Topic string
	From        []string
	// Key is the expression of the key; empty keeps the record's key.
	Key string
	// Format defaults to the format of the stream, or to json for rows.
	Format string
	// Sections has the section that selects a destination, such as postgres. A valid sink has at most one.
	Sections []verb.Arg
	// Encoding holds the keys of EncodingProperties.
	Encoding []verb.Arg
	// Routing holds the keys of RoutingProperties, which replace Topic.
	Routing []verb.Arg
	// View holds the keys of ViewProperty.
	View verb.Arg
}

// Section returns the section of the destination with the given key.
func (s *SinkSpec) Section(key string) verb.Arg { return verb.Arg{Items: s.Sections}.Get(key) }

// NamedText is an expression, or a type, under a name.
type NamedText struct {
	Name, Text string
}

// Start says where to begin reading.
type Start struct {
	// Latest starts at the end of the partition. The zero Start means the beginning.
	Latest bool
	// At is the time of the first record to read.
	At time.Time
	// Ago, if it is positive, is a relative start: reading begins that long before the time at which
	// the job first starts the source. Latest and At are then zero.
	Ago time.Duration
	// Group names a consumer group whose committed offsets are the start. Latest and At are then zero.
	Group string
	// Otherwise is "earliest" or "latest", for the partitions in which Group has no offset. If it is
	// empty, such a partition is an error.
	Otherwise string
	// Optional makes Otherwise apply even if Group has no offset in any partition of the source. That
	// is normally an error, because it suggests a wrong group name.
	Optional bool
}

// ParseStart reads earliest, latest, a time such as 2026-01-31T08:00:00Z or 2026-01-31, or a negative
// duration such as -1h. A time without an offset is in UTC.
func ParseStart(text string) (Start, error) {
	switch text {
	case "", "earliest":
		return Start{}, nil
	case "latest":
		return Start{Latest: true}, nil
	}
	if at, _, ok := timetext.Parse(text); ok {
		return Start{At: at}, nil
	}
	switch d, err := duration.Parse(text); {
	case err == nil && d < 0:
		return Start{Ago: d.Abs()}, nil
	case err == nil && d > 0:
		return Start{}, fmt.Errorf("%q lies in the future, expected -%s for a start in the past",
			text, strings.TrimPrefix(text, "+"))
	}
	return Start{}, fmt.Errorf("%q is not a start position, expected earliest, latest, "+
		"a time such as 2026-01-31T00:00:00Z, a duration such as -1h", text)
}

// String returns the form that ParseStart reads, or a phrase that names Group.
func (s Start) String() string {
	switch {
	case s.Otherwise != "":
		return "the offsets of group " + s.Group + ", otherwise " + s.Otherwise
	case s.Group != "":
		return "the offsets of group " + s.Group
	case s.Latest:
		return "latest"
	case s.Ago > 0:
		return (-s.Ago).String() // not the time, which would differ between instances
	case s.At.IsZero():
		return "earliest"
	}
	return s.At.Format(time.RFC3339)
}

// Fault is one validation error in a spec.
type Fault struct {
	// Path locates the error in the pipeline file, as in operators.valid.filter or
	// sinks.counts.from[1].
	Path string
	// Line and Column count from 1 within the expression at Path. They are 0 if the error is not in
	// an expression.
	Line, Column int
	// Message says what is wrong and what is expected.
	Message string
}

// String formats the error as one line.
func (f Fault) String() string { return f.Path + ": " + f.Message }
