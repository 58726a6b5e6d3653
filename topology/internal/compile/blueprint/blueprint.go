package blueprint

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/internal/contracts/cutoff"
	"github.com/weirstream/weir/internal/formats/keywiring"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
	"github.com/weirstream/weir/topology/internal/runtime/star"
	"github.com/weirstream/weir/topology/verb"
)

// At a restart, the old pipeline file is gone. If it had key: shop and the new one has key: city,
// only the blueprint in the checkpoint shows that the stored counts no longer fit. doc.go prints
// one.
//
// Of makes a blueprint from a graph, Text stores it, and ParseCurrent reads it back. The type
// document lists all that is stored. Before a comparison, the restore adds facts that are not
// stored, through the methods Note... and fields such as InFlight.
//
// ../doc.go defines "lane", "shortcut", "backfill" and "sorted copy".

// Blueprint is the job graph that checkpoints and savepoints store. It has enough detail to decide
// which state a changed pipeline can restore. It depends on neither partitions nor parallelism.
type Blueprint struct {
	Sources   []SourceBlueprint   `json:"sources"`
	Operators []OperatorBlueprint `json:"operators"`
	Sinks     []SinkBlueprint     `json:"sinks"`
	// Times has the type of each field that a source declares as a time, by SOURCE.FIELD.
	Times map[string]string `json:"times,omitempty"`
	// KeptTimestamps names the sources with time.timestamp: keep, whose records keep their Kafka
	// timestamps although they have event time. ShowedEventTime reads it to tell whether an edit
	// changes the timestamps. Plan version 1 lacks it.
	KeptTimestamps []string `json:"kept_timestamps,omitempty"`
	// InMillis is true if the timestamps of a script keep only milliseconds, whatever their precision.
	// The stored values and keys have that form, so topology.GraphFor makes the job go on cutting them.
	InMillis bool `json:"in_millis,omitempty"`
	// Reordered is true if the joins of a script run in another order than the written one. The
	// state belongs to that order, which topology.GraphFor takes into account at a restart.
	Reordered bool `json:"reordered,omitempty"`
	// Backfill is set in a checkpoint that was taken during a backfill.
	Backfill *backfill.Work `json:"backfill,omitempty"`
	// Backlogs has an entry for each step in which records can wait because of a TTL.
	Backlogs map[string]Backlog `json:"backlogs,omitempty"`
	// SQLRules is the version of the translation from SQL; see sql_rules.go.
	SQLRules int `json:"sql_rules,omitempty"`
	// Compiler has the settings with which the pipeline was compiled. It is nil for the defaults.
	Compiler *written.Settings `json:"compiler,omitempty"`
	// Unconverted names stored steps that the user drops with --drop-state, and whose conversion
	// could fail or leave nulls. Such a start must succeed, so migrate.Compare discards that state
	// instead of converting it.
	Unconverted []string `json:"-"`
	// Dropping names the operators whose state the user gives up with --drop-state. migrate.Compare
	// normally lets state follow an operator or a result field that an edit has renamed. For these
	// operators it does not, so the renamed one starts empty.
	Dropping []string `json:"-"`
	// Recreated names the output topics that were deleted and created again since the blueprint was
	// stored, and so have none of its results.
	Recreated []string `json:"-"`
	// InFlight is true if the checkpoint that this blueprint was read from has in-flight records.
	// InFlightTo has the names of their destinations. NoteInFlight sets both.
	InFlight   bool     `json:"-"`
	InFlightTo []string `json:"-"`
	// Saved is true if a rebuild or a rollback replays from the state that is stored with this
	// blueprint. The user then changes the query on purpose, so a column that was SUM(a) and is now
	// SUM(a - b) may continue from its saved value; see migrate/match/unnamed.go.
	Saved bool `json:"-"`
	// Cutoffs tells which windows have an incomplete input, as the hour from 9:00 has if the job
	// began to read at 9:20; see migrate/setup/cutoffs.go.
	Cutoffs cutoff.ByOperator `json:"-"`
	// SampleStar visits the stored entries of the step home, if one of the given joins of its star may
	// drop most facts; see wasteful.go. Without it, all stars go on.
	SampleStar func(home string, joins []string, visit func(verb.Entry) (more bool, err error)) error `json:"-"`

	// positions has the index that each operator had when the blueprint was made. It is only a hint
	// for Operator, because steps may be added, removed or renamed later.
	positions map[string]int
	// graph is nil in a parsed blueprint.
	graph *dag.Graph
	// decodedKeys tells, by source, how its Kafka keys are decoded.
	decodedKeys map[string]string
	// conversions tells how the columns in the tables of sources were decoded.
	conversions conversions
	// readings tells, by source, how its schemas have decoded its records.
	readings map[string]Reading
	// keyWiring tells how the Protobuf keys of upsert topics were written.
	keyWiring keywiring.ByTopic
	// pickers lists the expressions that read a column by a computed name. They may read any
	// column, so for such a key migrate/diff compares all steps upstream.
	pickers []string
	// lacking lists the columns that some stored rows lack.
	lacking Lacking
	// clocks tells where a source takes its event time from. It has only the sources whose times
	// decide which row of a key is the latest; see clocks.go.
	clocks map[string]clock
	// kafkaTimes names the sources whose event time is their Kafka timestamp, and is used only to
	// sort their records.
	kafkaTimes []string
	// views has the SQL view and the clause that each operator comes from, such as totals and GROUP
	// BY. Messages use them in place of generated names.
	views map[string]scriptnames.Place
	// upsertTopics are those for which a script declares a primary key.
	upsertTopics []string
	// nettedTopics are those that get net changes.
	nettedTopics []string
	// seeks has the requests to move a source's offsets that the job has applied.
	seeks json.RawMessage
	// repeatable lists the stateless sources and operators through which an input record may safely
	// be sent again, to replace an in-flight record; see repeatable.go.
	repeatable repeatable
	// removed names the sources that are no longer in the pipeline, and whose offsets are stored.
	removed []string
	// loading names the sources with event time that have read only a part of their initial rows.
	// A backfill that would add a lookup of such a source is refused.
	loading []string
	// timed tells, for each source with a stored position, whether it had event time.
	timed map[string]bool
	// rejectedNonFinite is true if NaN was no valid DOUBLE in the version of the stored plan.
	rejectedNonFinite bool
}

// SourceBlueprint is a topic that is read.
type SourceBlueprint struct {
	Name   string `json:"name"`
	Topic  string `json:"topic"`
	Format string `json:"format"`
	// TopicPattern selects the topics if Topic is empty.
	TopicPattern string `json:"topic_pattern,omitempty"`
	// File tells how a source without topics reads its file.
	File string `json:"file,omitempty"`
}

// OperatorBlueprint describes one operator, such as total, or one stage, such as total.rows.
type OperatorBlueprint struct {
	Name string   `json:"name"`
	From []string `json:"from"`
	// Does describes the operator for people.
	Does string `json:"does"`
	// Step has the expression trees that migrate.Compare reads. Its type is internal. It is nil in
	// a plan that was stored without them; see stepsOf.
	Step *steps.Step `json:"-"`
	// Key is what the records are keyed by, and is empty for an operator without state. State
	// describes the state of an aggregate.
	Key   string            `json:"key,omitempty"`
	State *aggregate.Layout `json:"state,omitempty"`
	// KeyMeans is the lineage of the key, in terms of source fields. Older blueprints lack it.
	KeyMeans string `json:"key_means,omitempty"`
	// Previously is a name that the operator had before.
	Previously string `json:"previously,omitempty"`
	// KeyForm is the version of the rules that have turned the keys into bytes: CanonicalKeyForm, or
	// 0 for the old rules. Plan.Blueprint sets it where the form matters; see physical/key_rules.go.
	KeyForm int `json:"key_form,omitempty"`
	// StateForm is not 0 if the operator's entries are stored in an older layout. The restore must
	// then convert them with released.EntriesOf.
	StateForm int `json:"state_form,omitempty"`
	// ExactSums is obsolete, and is neither set nor read. Sums of floats are always exact.
	ExactSums bool `json:"exact_sums,omitempty"`
	// StateKind is the verb of an operator whose state the field State does not describe, and
	// StateSpec is its verb.State as JSON.
	// StateArgs holds the arguments that must stay the same, by their paths below the operator.
	StateKind string            `json:"state_kind,omitempty"`
	StateSpec json.RawMessage   `json:"state_spec,omitempty"`
	StateArgs map[string]string `json:"state_args,omitempty"`
	// Mirrors names the operators that hold the tables from which this state is made. Their state and
	// this one can only continue together.
	Mirrors []string `json:"mirrors,omitempty"`
	// Kept lists, for each input, the only fields that the stored records are sure to have. It is set
	// only with optimizer.prune_state. A nil element stands for whole records.
	Kept [][]string `json:"kept,omitempty"`
	// Metadata describes the fields that a source has copied into its stored rows from the Kafka
	// record, such as the offset. The source's option metadata lists them.
	Metadata []string `json:"metadata,omitempty"`
	// Times names the entries of Blueprint.Times whose form the state depends on.
	Times []string `json:"times,omitempty"`
	// Retimes describes the event time that the operator gives its records, if it changes that time.
	Retimes string `json:"retimes,omitempty"`
	// PrimaryKey has the columns under which the rows of a source are stored. It is nil for Kafka
	// keys.
	PrimaryKey []string `json:"primary_key,omitempty"`
	// Copied is true if the step has a sorted copy with the same description. In a pipeline with such
	// a step, OnlySorted is true for the steps that read the copies. Different changes wait in an
	// original and in its copy, so a reader that an edit moves between them would miss or repeat some.
	Copied     bool `json:"copied,omitempty"`
	OnlySorted bool `json:"only_sorted,omitempty"`
	// SameAs names an equal step that has stored the state for both, so that this one has none. Skips
	// describes the rows that a join has not stored. Both come from shortcuts (dag.Shortcut), and
	// Plan.Blueprint sets them.
	SameAs string      `json:"same_as,omitempty"`
	Skips  []skip.Rows `json:"skips,omitempty"`
	// Lanes lists the lanes that store the table of a lookup. In plan version 1, all lanes do.
	Lanes []string `json:"lanes,omitempty"`
	// Pruned replaces Kept if a shortcut has dropped further fields.
	Pruned [][]string `json:"pruned,omitempty"`
	// Bypassed is true if the operator only gives the rows of a source's table a new, unique key, and
	// a shortcut has therefore let it store nothing; see dag.Shortcut.RowsOf.
	Bypassed bool `json:"bypassed,omitempty"`
	// Star is set for the last of the joins that have stored their state as a star. Plan version 3
	// lacks it.
	Star *star.Layout `json:"star,omitempty"`
	// KeptBy and RowKeys occur only in plans of version 0, and package released clears them. KeptBy
	// names the top that has stored the rows of this table, and RowKeys is their top.RowKeys.
	KeptBy  string `json:"kept_by,omitempty"`
	RowKeys string `json:"row_keys,omitempty"`
}

// SinkBlueprint is a topic that is written.
type SinkBlueprint struct {
	Name   string   `json:"name"`
	Topic  string   `json:"topic"`
	From   []string `json:"from"`
	Format string   `json:"format"`
	// Deliver is true if the sink has the section deliver, which posts its records to a service.
	// The endpoint may change, and is not stored.
	Deliver bool `json:"deliver,omitempty"`
	// TableKey is the key expression of a sink that writes a table, if it has one.
	TableKey string `json:"table_key,omitempty"`
	// Routed is true for a sink with topic_from. Topic then describes the choice.
	Routed bool `json:"routed,omitempty"`
}

// Of returns the blueprint of g. It omits what depends on the stored state of a job, such as the
// shortcuts in use. topology.Plan.Blueprint adds that.
func Of(g *dag.Graph) *Blueprint {
	b := &Blueprint{graph: g, Times: declaredTimes(g), SQLRules: g.SQLRules, decodedKeys: decodedKeysOf(g)}
	b.conversions, b.keyWiring = conversionsIn(g), keyWiringIn(g)
	b.readings = readingsIn(g)
	b.InMillis = g.IsInMillis
	b.Reordered = g.JoinOrder != ""
	// Compiler is still nil, so b.Settings returns the defaults, which need not be stored.
	if g.Settings != b.Settings() {
		b.Compiler = new(g.Settings)
	}

	for _, s := range g.Sources {
		b.Sources = append(b.Sources, SourceBlueprint{s.Name, s.Topic, s.FormatName(), s.TopicPattern, s.File.Describe()})
		if s.Rows != nil {
			rows := ofStage(s.Rows, s.Name, "", []string{s.Name})
			rows.noteArrival(s.Pace.ImmediateRows)
			rows.PrimaryKey = s.Decoding.PrimaryKey()
			rows.Metadata = s.Decoding.DescribeMetadata()
			b.Operators = append(b.Operators, rows)
		}
	}
	for i := range g.Operators {
		b.Operators = appendBlueprints(g, b.Operators, &g.Operators[i])
		b.pickers = append(b.pickers, columnPickers(&g.Operators[i])...)
	}
	for i := range b.Operators {
		// Marks has the optimizer's decisions for each step; see dag/marks.go.
		b.Operators[i].Kept = g.Marks[b.Operators[i].Name].Stored
	}
	b.notePositions()
	noteSortedCopies(b, g)
	for i := range g.Sinks {
		s := &g.Sinks[i]
		b.Sinks = append(b.Sinks, SinkBlueprint{
			s.Name, s.TopicLabel(), s.From, s.FormatName(), s.Delivers(), tableKey(s), s.Route != nil,
		})
		if slices.Contains(g.Upserts, s.Name) {
			b.upsertTopics = dag.AppendNew(b.upsertTopics, s.Topic)
		}
	}
	// clocksOf and backlogsOf read b, so they come after its operators are complete.
	b.clocks = clocksOf(b, g)
	b.kafkaTimes, b.KeptTimestamps = kafkaTimesOf(g), keptTimestampsOf(g)
	b.views = g.Names.Places()
	b.repeatable = repeatableOf(g)
	b.Backlogs = backlogsOf(b, g)
	return b
}

// Graph returns the graph that b describes, and nil for a parsed blueprint.
func (b *Blueprint) Graph() *dag.Graph { return b.graph }

// Views returns the SQL view and the clause that each operator of b comes from.
func (b *Blueprint) Views() map[string]scriptnames.Place { return b.views }

// DeclaresUpserts reports whether the SQL script of b has a primary key for an output topic. It is
// false for a plan that was stored without upsert_topics.
func (b *Blueprint) DeclaresUpserts(topic string) bool { return slices.Contains(b.upsertTopics, topic) }

// Verbs returns the verbs of the graph of b. For a parsed blueprint it returns nil, which stands
// for the built-in verbs.
func (b *Blueprint) Verbs() *dag.Registry { return cmp.Or(b.graph, &dag.Graph{}).Verbs }

// tableKey returns the key expression that a sink itself applies to a table. It returns "" if there
// is none, or if an operator sets that key for the sink; see check/sink_key.go.
func tableKey(s *dag.SinkNode) string {
	for _, in := range s.Inputs {
		if in.Shape.Table && in.Key != nil {
			return in.Key.Program.Source()
		}
	}
	return ""
}

// appendBlueprints appends the descriptions of o and of its stages, in the order in which records
// pass them, such as total.order, total and total.rows.
func appendBlueprints(g *dag.Graph, list []OperatorBlueprint, o *dag.OperatorNode) []OperatorBlueprint {
	if o.Order != nil {
		order := ofStage(o.Order, o.Name, o.Previously, o.From)
		order.Step.Arrival = o.Order.Arrival
		list = append(list, order)
	}
	stored := OperatorBlueprint{
		Name: o.Name, From: o.Inputs(), Does: o.Does, Key: o.KeyedBy, State: o.State, KeyMeans: o.KeyMeans,
		Previously: o.Previously, Step: steps.Of(g, o),
	}
	stored.noteArrival(o.Pace.Immediate)
	// Compared has the types of the values that the verb compares with each other. Times are
	// compared as text, so the state depends on their declared types; see check/time_forms.go.
	stored.Times = scalar.DeclaredTimes(o.Compared...)
	// The verb gives its records a new event time from the expression From, as retime does.
	if move := o.Compiled.Retimes; move != nil {
		stored.Retimes = o.MeaningOf(dag.ProgramOf(move.From)) + " with a wait of " + move.Earlier.String()
	}
	if len(o.Stored.Args) > 0 {
		stored.StateArgs = o.Stored.Args
	}
	// Each verb with state has a Spec, except for a running aggregate over a stream; see
	// verb_state.go.
	if o.Stored.Spec != nil {
		stored.StateKind, stored.StateSpec = o.Verb, o.Stored.Spec
		if kind := o.Compiled.StateKind; kind != "" {
			stored.StateKind += dag.KindSeparator + kind
		}
		// Stores names the stages that store the input tables. It is empty for streams.
		stored.Mirrors = slices.Clone(g.Merged(o.Inputs()).Stores)
	}
	list = append(list, stored)
	if sequence := o.NeededSequence(); sequence != nil {
		list = append(list, ofStage(sequence, o.Name, o.Previously, []string{o.Name}))
	}
	if o.Rows == nil {
		return list
	}
	if o.Merge != nil {
		merge := ofStage(o.Merge, o.Name, o.Previously, []string{o.Name})
		merge.noteArrival(o.MergesOnArrival())
		merge.Mirrors = []string{o.Name}
		list = append(list, merge)
	}
	rows := ofStage(o.Rows, o.Name, o.Previously, []string{o.Name})
	rows.noteArrival(o.Pace.ImmediateRows)
	// The rows follow from the state of the verb, as with a join of tables, or are stored only
	// there, as with some tops. Neither step can then continue alone.
	if o.Compiled.MakesTable || o.Lends() {
		rows.Mirrors = []string{o.Name}
	}
	return append(list, rows)
}

// noteArrival marks o if it is immediate: it could sort, but takes its input on arrival; see
// dag/order.go. Such a step leaves no record waiting for the watermark.
func (o *OperatorBlueprint) noteArrival(immediate bool) {
	if immediate {
		o.Does += dag.OnArrivalSuffix
		o.Step.Arrival, o.Step.Immediate = true, true
	}
}

// declaredTimes returns the type of each field that a source declares as a time, by SOURCE.FIELD.
// It returns nil if there is none.
func declaredTimes(g *dag.Graph) (times map[string]string) {
	for _, s := range g.Sources {
		for _, f := range s.Decoding.DeclaredTimes() {
			if times == nil {
				times = map[string]string{}
			}
			times[s.FieldName(f.Name)] = schemas.DeclaredName(f.Type)
		}
	}
	return times
}

// Version is the plan version that Text writes. Package released has the table of all versions.
const Version = 6

// document is the form in which a Blueprint is stored.
type document struct {
	Version int `json:"plan_version"`
	*Blueprint
	EventTimes        map[string]clock       `json:"event_times,omitempty"`
	KafkaTimes        []string               `json:"kafka_times,omitempty"`
	IncompleteWindows cutoff.ByOperator      `json:"incomplete_windows,omitempty"`
	AddedFields       Lacking                `json:"added_fields,omitempty"`
	RepeatableParts   repeatable             `json:"repeatable,omitzero"`
	DecodedKeys       map[string]string      `json:"decoded_keys,omitempty"`
	Steps             map[string]*steps.Step `json:"steps,omitempty"`

	Views        map[string]scriptnames.Place `json:"views,omitempty"`
	UpsertTopics []string                     `json:"upsert_topics,omitempty"`
	Seeks        json.RawMessage              `json:"seeks,omitempty"`
	Conversions  conversions                  `json:"conversions,omitempty"`
	NettedTopics []string                     `json:"netted_topics,omitempty"`
	KeyWiring    keywiring.ByTopic            `json:"key_wiring,omitempty"`
	Readings     map[string]Reading           `json:"readings,omitempty"`
}

// decode parses a document, and copies its extra fields into the blueprint. It refuses unknown
// fields.
func decode(text []byte) (*Blueprint, error) {
	s := document{Blueprint: new(Blueprint)}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&s); err != nil {
		return nil, err
	}
	s.clocks, s.Cutoffs, s.lacking = s.EventTimes, s.IncompleteWindows, s.AddedFields
	s.repeatable, s.decodedKeys, s.kafkaTimes = s.RepeatableParts, s.DecodedKeys, s.KafkaTimes
	s.views, s.upsertTopics, s.seeks, s.conversions = s.Views, s.UpsertTopics, s.Seeks, s.Conversions
	s.nettedTopics, s.keyWiring, s.readings = s.NettedTopics, s.KeyWiring, s.Readings
	for i := range s.Operators {
		s.Operators[i].Step = s.Steps[s.Operators[i].Name]
	}
	return s.Blueprint, nil
}

// Text returns the stored form of the blueprint, which is JSON.
func (b *Blueprint) Text() string {
	stored := document{
		Version, b, b.clocks, b.kafkaTimes, b.Cutoffs, b.lacking, b.repeatable, b.decodedKeys, stepsOf(b),
		b.views, b.upsertTopics, b.seeks, b.conversions, b.nettedTopics, b.keyWiring, b.readings,
	}
	text, _ := json.Marshal(stored) // these types always marshal
	return string(text)
}

// ErrVersion means that another version of Weir wrote a blueprint with contents that this version
// does not know.
var ErrVersion = errors.New("use the version of Weir that wrote it")

// ParseCurrent parses a plan of the current version; released.Parse takes any version. It returns
// ErrVersion for anything unknown, because partly understood state would be lost silently.
func ParseCurrent(text []byte) (*Blueprint, error) {
	b, err := decode(text)
	if err != nil {
		return nil, fmt.Errorf("stored job graph: %w: %w", err, ErrVersion)
	}
	if err := b.checkSQLRules(); err != nil {
		return nil, err
	}
	if w := b.Backfill; w != nil && w.Version != backfill.Version && w.Version != backfill.SecondVersion {
		return nil, fmt.Errorf("the unfinished recomputation has the unknown version %d: %w", w.Version, ErrVersion)
	}
	for _, o := range b.Operators {
		if o.KeyForm != 0 && o.KeyForm != CanonicalKeyForm {
			return nil, fmt.Errorf("operator %s has the unknown key form %d: %w", o.Name, o.KeyForm, ErrVersion)
		}
		if o.Star != nil && o.Star.Version != star.Version {
			return nil, fmt.Errorf("operator %s has a star join of an unknown version: %w", o.Name, ErrVersion)
		}
		if slices.ContainsFunc(o.Skips, func(r skip.Rows) bool { return r.Version != skip.Version }) {
			return nil, fmt.Errorf("operator %s has skipped rows by an unknown version of a rule: %w", o.Name, ErrVersion)
		}
	}
	b.notePositions()
	return b, nil
}

// NoteOffsets tells a stored blueprint that its checkpoint has offsets of a source. A checkpoint keeps
// the offsets of a source that was removed earlier, and that source continues from them if it returns.
func (b *Blueprint) NoteOffsets(source string) {
	// A source that reads a file has no Kafka offsets, so those are from an earlier source of that
	// name.
	if s := b.Source(source); s == nil || s.File != "" {
		b.removed = dag.AppendNew(b.removed, source)
	}
}

// NoteSeeks stores the requests that the job has applied to its sources. checkpoint.SeeksIn reads them.
func (b *Blueprint) NoteSeeks(seeks json.RawMessage) { b.seeks = seeks }

// NoteRejectedNonFinite tells a stored blueprint that its plan version took NaN and the infinities
// for record errors.
func (b *Blueprint) NoteRejectedNonFinite() { b.rejectedNonFinite = true }

// RejectedNonFinite reports whether NoteRejectedNonFinite was called for b.
func (b *Blueprint) RejectedNonFinite() bool { return b.rejectedNonFinite }

// NoteClocks tells a stored blueprint which sources had event time, and how far its checkpoint has
// read the tables among them.
func (b *Blueprint) NoteClocks(positions []record.Position) {
	b.timed = map[string]bool{}
	for _, p := range positions {
		source := subscription.SourceOf(p.Source)
		b.timed[source] = b.timed[source] || p.Clock.Timed
		// The partition has delivered an event time, but is not yet read to the end that it had at
		// the job's first start.
		if c := p.Clock; c.Timed && c.Greatest != record.NoTime && p.Offset < c.InitialEnd {
			b.loading = dag.AppendNew(b.loading, source)
		}
	}
}

// NoteInFlight tells a stored blueprint about files with in-flight records of its checkpoint.
func (b *Blueprint) NoteInFlight(files ...record.InFlight) {
	for _, file := range files {
		for _, channel := range file.Channels {
			b.InFlight = b.InFlight || slices.ContainsFunc(channel.Into, isNoTopic)
			b.InFlightTo = dag.Union(b.InFlightTo, channel.Into)
		}
	}
}

// isNoTopic reports whether in-flight records with the given destination have yet to pass a step.
// The others, such as the rows that an output holds, concern no operator.
func isNoTopic(destination string) bool { return !strings.HasPrefix(destination, "topic ") }

// HadEventTime reports whether a source of a stored blueprint had event time. known is false unless
// NoteClocks has given b a position of that source.
func (b *Blueprint) HadEventTime(source string) (timed, known bool) {
	timed, known = b.timed[source]
	return timed, known
}

// Loading reports whether a table with event time has read only a part of its initial rows.
func (b *Blueprint) Loading(source string) bool { return slices.Contains(b.loading, source) }

// Resumes reports whether a source of a later pipeline continues from the offsets that are stored
// with b. It does if b has a source of that name that reads Kafka, or if NoteOffsets has found the
// offsets of a removed one.
func (b *Blueprint) Resumes(source string) bool {
	s := b.Source(source)
	return s != nil && s.File == "" || slices.Contains(b.removed, source)
}

// Reaches reports whether the results of a source or an operator reach one of the given streams. A
// stream reaches itself.
func (b *Blueprint) Reaches(origin string, streams []string) bool {
	return slices.Contains(b.Skipping(streams, func(o *OperatorBlueprint) bool { return o.Name != origin }), origin)
}

// Skipping walks upstream from streams, past each operator for which skip is true. It returns the
// sources and operators at which it stops. For orders -> filter -> map, skipping both operators
// turns [map] into [orders].
func (b *Blueprint) Skipping(streams []string, skip func(*OperatorBlueprint) bool) (origins []string) {
	all := slices.Clone(streams)
	for i := 0; i < len(all); i++ {
		o := b.Operator(all[i])
		if o == nil || !skip(o) {
			origins = append(origins, all[i])
			continue
		}
		for _, name := range o.From {
			all = dag.AppendNew(all, name)
		}
	}
	return origins
}

// Predecessor returns the operator of b that an operator of a later pipeline continues, or nil.
// name is the name of the later operator, and previously is its former name, or "".
func (b *Blueprint) Predecessor(name, previously string) *OperatorBlueprint {
	was := b.Operator(name)
	// Prefer the operator with the former name if it has state, or if b has none with the new name.
	// Once the job has taken a checkpoint under the new name, no state is stored under the former
	// one, so the new name wins although the pipeline file may still say previously.
	if old := b.Operator(previously); old != nil && (was == nil || old.HasState()) {
		return old
	}
	return was
}

// Operator returns the operator or stage with the given name, or nil. For a sorted copy, it returns
// the original. The empty name matches nothing, so a caller may pass an unset Previously.
func (b *Blueprint) Operator(name string) *OperatorBlueprint {
	if i, known := b.positions[name]; known && i < len(b.Operators) && b.Operators[i].Name == name {
		return &b.Operators[i]
	}
	original := strings.TrimSuffix(name, stepname.Sorted)
	for i := range b.Operators {
		if o := &b.Operators[i]; o.Name == name && name != "" || o.Copied && o.Name == original {
			return o
		}
	}
	return nil
}

// notePositions sets b.positions. It leaves out the names for which Operator has further rules.
func (b *Blueprint) notePositions() {
	b.positions = make(map[string]int, len(b.Operators))
	for i := len(b.Operators) - 1; i >= 0; i-- {
		if name := b.Operators[i].Name; name != "" && !strings.HasSuffix(name, stepname.Sorted) {
			b.positions[name] = i
		}
	}
}

// StarOf returns the star in which a step of b has stored its state, or nil. b may be nil.
func (b *Blueprint) StarOf(step string) *star.Layout {
	for i := 0; b != nil && i < len(b.Operators); i++ {
		if l := b.Operators[i].Star; l.Index(step) >= 0 { // Index returns -1 if l is nil
			return l
		}
	}
	return nil
}

// Source returns the source with the given name, or nil.
func (b *Blueprint) Source(name string) *SourceBlueprint {
	if i := slices.IndexFunc(b.Sources, func(s SourceBlueprint) bool { return s.Name == name }); i >= 0 {
		return &b.Sources[i]
	}
	return nil
}

// ofStage describes a stage as an element of Blueprint.Operators. previously is the former name of
// its owner, or "". from names its inputs.
func ofStage(s *dag.StageNode, owner, previously string, from []string) OperatorBlueprint {
	spec, _ := json.Marshal(s.State) // these types always marshal
	b := OperatorBlueprint{
		Name: owner + s.Suffix, From: from, Does: s.Does, Key: s.In.KeyedBy(), KeyMeans: dag.Meaning(&s.In, dag.RecordKey),
		KeyForm: CanonicalKeyForm, StateKind: s.State.Kind, StateSpec: spec, Step: new(steps.Step),
	}
	if s.Role == dag.RoleRows {
		b.Times = scalar.DeclaredTimes(s.In.Types.Key, s.In.Types.Value)
	}
	if previously != "" {
		b.Previously = previously + s.Suffix
	}
	return b
}
