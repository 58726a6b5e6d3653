package verb

import (
	"context"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/base/tcp"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/recipe"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// This file has the input and the output of Verb.Compile: the arguments from the pipeline file, the
// Compiler that checks them, and Compiled, the description of the resulting operator.

// Arg is the value of a key in a pipeline file, after variables are replaced.
type Arg struct {
	// Name is the key. It is empty for an element of a list and for an absent key.
	Name string
	// Text is a scalar.
	Text string
	// Items are the elements of a list or the entries of a mapping, in the order of the file.
	Items []Arg

	// Path locates the value in messages, such as operators.hourly.window.size. Weir sets it.
	Path string
	// Offset is the number of characters that Slice has removed from the start of Text.
	Offset int
}

// Given reports whether the file has the value.
func (a Arg) Given() bool { return a.Name != "" || a.Text != "" }

// Get returns the entry of a mapping. For an absent key, only the Path of the result is set.
func (a Arg) Get(name string) Arg {
	for _, item := range a.Items {
		if item.Name == name {
			return item
		}
	}
	return Arg{Path: a.Path + "." + name}
}

// Slice returns a with Text[from:to]. Errors in an expression keep their position in the file.
func (a Arg) Slice(from, to int) Arg {
	a.Offset += utf8.RuneCountInString(a.Text[:from])
	a.Text = a.Text[from:to]
	return a
}

// Expression is a checked expression. [Context.Program] makes it runnable.
type Expression interface {
	Source() string
	Type() row.Type
}

// Compiler is what [Verb.Compile] works with. It is valid during that call only.
type Compiler struct {
	// Name is the name of the operator.
	Name string
	// Args has the verb's own key and its options as Items.
	Args Arg
	// In describes the records that the operator receives.
	In format.Shape
	// HasKey is true if the operator has the property key.
	HasKey bool
	// Network opens the connections to services. Only Weir's own tests set it; nil stands for the
	// network of the operating system.
	Network tcp.Network
	// Identified is true if each record that the operator receives can be told from all others,
	// also in a replay, by its topic, partition and offset, and by its flat_map indexes (see
	// Indexes).
	Identified bool
	// Indexes is the number of flat_map operators that an identified record has passed. The results
	// of one flat_map share an offset, and differ in their index in the list. With
	// [Compiled.UsesIDs], the origin in the record's stamp ends with these indexes, each of four
	// bytes, big endian.
	Indexes int
	// Sides describes the inputs of a verb with two. Its expressions see the names left and right, and
	// run after expression.Frame.SetSides.
	Sides [2]Side
	// Expression compiles the text of a. It reports an error and returns nil if that fails.
	Expression func(a Arg) Expression
	// Meaning describes an expression in terms of the sources' fields, for [Origin.Means].
	Meaning func(e Expression) string
	// Compares declares that the state sorts the values of e, or tests them for equality. That
	// would go wrong if the same time could arrive in several spellings, so Compares then warns at
	// the argument a. It reports an error instead if a source declares the field as a time. e may be
	// nil.
	Compares func(a Arg, e Expression)
	// Errorf reports a validation error at a. Only the first error of each value is shown.
	Errorf func(a Arg, format string, args ...any)
}

// Int reads an integer from least to most. It reports an error and returns least if that fails.
func (c *Compiler) Int(a Arg, least, most int64) int64 {
	n, err := strconv.ParseInt(a.Text, 10, 64)
	if err != nil || n < least || n > most {
		c.Errorf(a, "%q is not an integer from %d to %d", a.Text, least, most)
		return least
	}
	return n
}

// Duration reads a duration such as 90s or 7d. It reports an error and returns least if that fails
// or the duration is shorter.
func (c *Compiler) Duration(a Arg, least time.Duration) time.Duration {
	d, err := duration.Parse(a.Text)
	if err != nil || d < least {
		c.Errorf(a, "%q is not a duration of at least %v, expected one such as 90s, 24h or 7d",
			a.Text, duration.Format(least))
		return least
	}
	return d
}

// Compiled describes one operator. Exactly one of PassesValues and Output must be set.
type Compiled struct {
	// New builds the operator for one subtask.
	New func(ctx *Context) (Operator, error)
	// PassesValues declares that each result has the unchanged value of an input record.
	PassesValues bool
	// Output describes the values that the operator makes.
	Output *Output
	// State is nil for an operator without keyed state. An operator with state needs a key in the
	// pipeline file, and receives each record in the subtask that owns the record's key group.
	State State
	// StateKind is the key of State in [Verb.StateKinds], or empty for the type of [Verb.NewState].
	// State of one kind never continues as another.
	StateKind string
	// WithFormulas is for the built-in verb aggregate. It is State with the expressions over its
	// accumulators, which a restore needs to compute results. It is nil if there are none.
	WithFormulas State

	// Does describes the operator in plans. The default lists the verb and its arguments. Instances
	// compare it to find out whether they run the same pipeline.
	Does string
	// Traits tell how the operator treats records.
	Traits Traits
	// OnlyExpressions declares that the operator neither reads nor stores the bytes of input values,
	// except through its expressions. Columns that nothing reads may then arrive as null. Without
	// it, a change of the input's format or columns is incompatible with stored state.
	OnlyExpressions bool
	// NotInKeys lists the expressions whose results never become part of a state key. The other
	// expressions of an operator with state keep the key form that the state was started with: the
	// version of the rules that turn a key into bytes. Otherwise an upgrade could change stored keys.
	NotInKeys []Expression
	// BarrierGap is the longest time between barriers that the operator needs while no records
	// arrive. With 0, an idle job uses checkpoint.idle_interval.
	BarrierGap time.Duration

	// Time tells how an operator with state uses event time.
	Time TimeUse
	// IgnoresEventTime makes Weir treat the input as one without event time, and so the results too.
	IgnoresEventTime bool
	// Retimes is set if the operator gives records another event time. It must implement [Timed].
	Retimes *Retiming
	// Arrival declares that the operator processes an input with event time as it arrives, so that its
	// results depend on timing. Weir then buffers nothing for InOrder and InOrderWithExpiry.
	Arrival bool
	// Supersedes declares that each result replaces the previous one of its key, as a running total
	// does. With Arrival, Weir keeps these results in order for the operators downstream.
	Supersedes bool
	// ReportsLate declares that the operator calls [Context.Late]. Its sources then need on_late.
	ReportsLate bool
	// EmitsAtBarriers declares that the results depend on when checkpoints are taken, so that they
	// have no watermark.
	EmitsAtBarriers bool
	// Tables tells how the operator reads a table.
	Tables TableUse
	// MakesTable declares that each result is the new row of its key in a table, or a tombstone.
	MakesTable bool
	// MakesFinal declares that some results make the row of their key final: it can no longer
	// change, so the table of results stops storing it. Only the built-in verbs can emit those.
	MakesFinal bool
	// KeyMeans is set if the operator may change the keys of its results, and describes the new keys.
	// Checkpoints store it, so the wording must never change. It requires Output and one input.
	KeyMeans string
	// Branches are the names, in Text, of further outputs. A result goes to the main output if its
	// record.Record.Side is 0, and otherwise to Branches[Side-1]. It requires one input.
	Branches []Arg
	// NeedReaders lists the outputs that some operator or sink must read. Without a reader their
	// records would be lost, so Weir refuses the pipeline.
	NeedReaders []NeedReader
	// UsesIDs makes Weir number the results of flat_map upstream; see [Compiler.Indexes].
	UsesIDs bool
	// Probe, unless it is nil, returns an error if a service that the operator needs is unreachable.
	// An instance of a cluster calls it every second, and gives its subtasks away if it keeps failing.
	Probe func(context.Context) error
	// Async declares that the operator implements [Async]. It requires one input, and New must take
	// [Context.Validator]. An operator with state also needs a Time that gives it records on arrival.
	Async bool
	// Retries declares that the operator uses [Context.Retrier]. It must implement topology.Parted,
	// whose method ProcessPart can return the records that have to wait. Checkpoints can then store
	// those as in-flight records of the step.
	Retries bool
	// TwoInputs is set exactly if the verb has [Verb.Second]. It requires State and Output.
	TwoInputs *TwoInputs
	// Combiner is set if the operator merges partial results. It requires State and one input, and New
	// must take [Context.Validator].
	Combiner *Combiner
}

// Combiner describes pre-aggregation: a step before the exchange replaces several records of a key by
// one partial result, whose Side is record.PartialSide.
type Combiner struct {
	// New builds that step. It has no state and rejects no record.
	New func(ctx *Context) (Operator, error)
	// Enabled adds the step to the plan. Without it, the operator still merges the partial results that
	// a checkpoint holds as in-flight records.
	Enabled bool
	// Form is equal for operators that can merge each other's partial results. Checkpoints store its
	// digest, so the wording must never change.
	Form string
	// MayFail is empty if merging cannot fail, and otherwise gives the reason, such as "the total
	// of x may overflow". Enabled then requires on_error: fail, because on_error cannot set aside a
	// single record of a partial result.
	MayFail string
}

// NeedReader makes it a validation error if no operator or sink reads an output.
type NeedReader struct {
	// Output is one of [Compiled.Branches], or has no Text for the main output.
	Output Arg
	// Otherwise tells the user how to do without a reader.
	Otherwise string
}

// TimeUse tells how an operator with state uses event time.
type TimeUse uint8

// The uses.
const (
	// InOrder makes Weir buffer the records of a stream with event time. The operator receives the
	// records of each key in the order of their due times.
	InOrder TimeUse = iota
	// InOrderWithExpiry buffers and sorts the records of a [Timed] operator that uses watermarks
	// only to remove state. If a source has no event time, its watermarks are estimated from the
	// Kafka timestamps. During a rolling upgrade the operator may get no watermark at all.
	InOrderWithExpiry
	// OnArrival gives a [Timed] operator its records as they arrive.
	OnArrival
	// OnArrivalWithExpiry gives records as they arrive to a [Timed] operator that uses watermarks
	// only to remove state. Without event time they are estimated, as for InOrderWithExpiry.
	OnArrivalWithExpiry
)

// TableUse tells how an operator reads a table.
type TableUse uint8

// The uses.
const (
	// NoTables makes a table as input a validation error.
	NoTables TableUse = iota
	// RowByRow is for an operator without state that has at most one result for each record. Weir
	// applies it to the old and to the new row of each change.
	RowByRow
	// Changes gives the operator each change with the old and the new row in its value.
	Changes
)

// Output describes the values of an operator's results.
type Output struct {
	Format format.Format
	// Columns are the columns of format.Row.
	Columns []Column
	// Origin tells what the value is computed from, if Format is not format.Row.
	Origin *Origin
	// Prune lets Weir mark the text columns that nothing downstream reads as Unread in
	// [Context.Output]. The operator may leave those null.
	Prune bool
	// Edits declares that each result is the input value, a row or a JSON object, with these fields
	// changed. Weir then derives the format, the columns and the origins. The paths must not overlap.
	Edits []Edit
}

// Edit sets or drops one field.
type Edit struct {
	// Path has the name of a field of the value, and then the names of the members below it.
	Path []string
	// Value is nil if the field is dropped.
	Value Expression
	// Through, unless it is empty, names a function that turns Value into the field. The type of the
	// field is then unknown. Checkpoints store the name.
	Through string
}

// Assigned returns the expression whose result the field gets unchanged, or nil.
func (e Edit) Assigned() Expression {
	if e.Through != "" {
		return nil
	}
	return e.Value
}

// Column is a column of the rows that an operator makes.
type Column struct {
	Name   string
	Type   row.Type
	Origin *Origin
}

// Origin tells what a result is computed from. Weir uses it to detect that an edit has changed the
// key of an operator downstream. A nil Origin means that the result may depend on all arguments and
// the whole input. The type is unrelated to the origin in a record's stamp.
type Origin struct {
	// From are the expressions that the result depends on.
	From []Expression
	// Means describes the computation, with [Compiler.Meaning] for each expression. Checkpoints
	// store it, so the wording must never change.
	Means string
	// Type is the static type of a computed result. Only the built-in verbs can set it.
	Type *scalar.Type
	// Recipe describes the computation in a form that does not depend on how it was spelled. Only
	// the built-in verbs can set it. No recipe is needed if the result is the unchanged value of
	// one expression, or if it is a column that the user defines in an argument with [RoleColumns].
	Recipe *recipe.Recipe
}
