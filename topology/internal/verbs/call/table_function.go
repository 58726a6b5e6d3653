package call

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/deadletter"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/managed"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/verbs/top"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/verb"
)

// A function with a table argument in a script runs as the verb call or process. The option
// table_function has all that such a function needs beyond those verbs.

const tableFunction = "table_function"

// ReturnsKey is the path of the results' type. It only checks them, and so has verb.RoleNone.
const ReturnsKey = tableFunction + ".returns"

// Options returns the options that the verbs call and process share. It copies the definitions of
// ttl and ttl_time from aggregate, the verb of that name.
func Options(aggregate *verb.Verb) []verb.Property {
	return append(managed.Options(aggregate), verb.Property{
		Name: tableFunction, Form: verb.Section,
		Doc: "Declares that each result is a row under the key of its event. Requires key. " +
			"The operator's on_error then covers only the errors of the function.",
		Keys: []verb.Property{{
			Name: "name", Required: true, Doc: "Name of the function in messages and in test files.",
		}, {
			Name: "returns", Required: true, Changeable: true,
			Doc: "SQL type of a result, such as `ROW<total INT>`. A result that does not fit fails its event.",
		}, ordering.ClockProperty(), {
			Name: "then_by", Form: verb.Strings,
			Doc: "Expressions that order the records of one millisecond of event time, " +
				"each followed by asc (the default) or desc. Nulls come last.",
		}},
	})
}

// Function is what the verbs call and process share of an operator.
type Function struct {
	// Compiled lacks New. State is not part of it for an operator without key.
	Compiled verb.Compiled
	State    *managed.State
	Input    managed.Input
	Outputs  managed.Outputs

	// name is empty, and thenBy is nil, without the option table_function.
	name   string
	thenBy top.SortKey
}

// CompileFunction reads Options. described is as for managed.Compile.
func CompileFunction(c *verb.Compiler, described string) *Function {
	section := c.Args.Get(tableFunction)
	onWallClock := ordering.OnWallClock(c, section)

	f := &Function{Input: managed.InputOf(c), name: section.Get("name").Text}
	f.Compiled, f.State = managed.Compile(c, described)
	f.Outputs.Branches = f.Compiled.Branches
	if !section.Given() {
		return f
	}

	if !c.HasKey {
		c.Errorf(section, "requires key; key: key keeps the record's key")
	}
	f.thenBy = top.CompileSortKey(c, section.Get("then_by"))
	if f.thenBy != nil && !c.In.Timed {
		c.Errorf(section.Get("then_by"), "needs the order of event time; set time on the sources, and remove clock")
	}
	f.Outputs.Rows = rowType(c, section.Get("returns"))
	f.Compiled.KeyMeans, f.Compiled.IgnoresEventTime, f.Compiled.Traits.FunctionErrors = "", onWallClock, true
	if !c.In.Timed {
		f.Compiled.Traits.Nondeterminism = &verb.Nondeterminism{
			Kind: ordering.WallClockTimers, Cause: section,
			Text: "The timers of the function go by the wall clock. A replay sets them again for old rows, " +
				"and they fire at other points of the input.",
		}
	}
	return f
}

func rowType(c *verb.Compiler, text verb.Arg) *managed.RowType {
	t, err := sqleval.ParseType(text.Text)
	if err != nil || t.Kind != types.Struct {
		c.Errorf(text, "expected a SQL type such as ROW<total INT>")
		return nil
	}
	return managed.NewRowType(t)
}

// Prepare adjusts the context of an operator with key, and returns the options of its queue.
func (f *Function) Prepare(ctx *verb.Context) keyed.Options {
	options := f.State.Options()
	if f.thenBy != nil {
		options.SortKey, ctx.Presorted = f.thenBy.OfRecords(ctx), false
	}
	if reject := ctx.Reject; f.name != "" {
		ctx.Reject = func(r *record.Record, cause error) error {
			return reject(r, deadletter.FunctionError{Function: f.name, Cause: cause})
		}
	}
	return options
}

// OpenStore opens the state of an operator with key.
func (f *Function) OpenStore(ctx *verb.Context) (*managed.Store, error) {
	store, err := managed.Open(ctx, f.State)
	if err != nil {
		return nil, err
	}
	store.TTLFollowsTimers = f.name != "" && !f.State.Timed
	return store, nil
}

// StandInFor returns the replacement that a test has registered for the named function, if any.
func StandInFor(name string, functions []invoke.Function) (_ invoke.Function, found bool) {
	i := slices.IndexFunc(functions, func(f invoke.Function) bool { return f.Name == invoke.StandIn(name) })
	if i < 0 {
		return invoke.Function{}, false
	}
	return functions[i], true
}
