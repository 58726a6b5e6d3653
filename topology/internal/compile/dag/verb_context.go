package dag

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/eval/fastpath"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// This file runs when a subtask starts. It turns a node of the graph into an operator that
// processes records. The subtask provides an OperatorContext, and a verb expects a verb.Context, so
// most of the code translates one into the other. It also adds what each verb would otherwise
// repeat: the validation of JSON, and the rejection of records without a key.

// Build builds the operator of the node's verb for one subtask.
func (o *OperatorNode) Build(ctx OperatorContext) (verb.Operator, error) {
	// The verb gets changes with an old and a new row, but on_error needs a plain row.
	if o.In.Table && o.Compiled.Tables == verb.Changes {
		ctx.Reject = change.RejectRows(ctx.Reject)
	}
	c, validates := ctx.verbContext(o.Verb, o.Tables, NewFrame(o.Scope, ctx)), false
	validator := c.Validator
	c.Output, c.Timed = o.Out.Fields, o.In.Timed
	// PrunedOutput lets the verb leave null the columns that no reader uses. That is safe only with
	// aligned checkpoints. An unaligned one stores in-flight records, and after an edit a reader
	// might need the missing columns of those records.
	if pruned := ctx.setup.PrunedOutput; pruned != nil && ctx.Aligned {
		c.Output = *pruned
	}
	if list := ctx.setup.PrunedList; list != nil && ctx.Aligned {
		c.Program = func(verb.Expression) *expression.Program { return list }
	}
	// The cutoff tells a verb with windows which of them may lack records, such as those that begin
	// before the start of a source.
	c.Cutoff, c.Verified = ctx.Cutoffs[o.Name], ctx.Verified[o.Name]
	// If o.Lends() is true, the stage Rows stores nothing, because the state of the top already has
	// the rows. The top must then emit the old row of each change itself (ranked.go). moves.go
	// explains MarksMoves, and replacements.go explains AwaitsReplacements.
	c.OldRows, c.MarksMoves = o.Lends(), ctx.setup.MarksMoves
	c.AwaitsReplacements = ctx.setup.AwaitsReplacements
	// A verb that asks for the validator runs it itself. Any other gets a separate validation
	// below.
	c.Validator = func() *step.Validator {
		validates = true
		return validator()
	}
	// A verb calls c.Each to turn a function that handles one record into an operator.
	c.Each = func(apply step.Func) *step.Each {
		if o.Keyed {
			apply = keyRequired{apply}
		}
		return step.NewEach(c.Validator().Around(apply), ctx.Reject)
	}
	operator, err := o.Compiled.New(c)
	_, timed := operator.(verb.Timed)
	_, async := operator.(verb.Async)
	switch {
	case err != nil:
		return nil, err
	case o.UsesWatermarks() && !timed:
		return nil, fmt.Errorf("the verb %s has a defect: "+
			"its Compiled.Time requires an operator that implements verb.Timed", o.Verb)
	// An asynchronous verb must implement verb.Async, run the validator itself, have one input, and
	// need no stage Order.
	case o.Compiled.Async && (!async || !validates || o.Order != nil || o.Sides != nil):
		return nil, fmt.Errorf("the verb %s has a defect: it does not meet the conditions of Compiled.Async", o.Verb)
	case validates || ctx.setup.Validation == ValidateNone:
		return operator, nil
	}
	// The verb does not validate its input, so a step in front of it does. That step cannot know
	// which records the verb will drop, so it validates all of them.
	ctx.setup.Validation = ValidateAll
	return validateBefore(operator, ctx.each(step.Keep{}, NewFrame(expression.NewScope(o.In), ctx))), nil
}

// verbContext returns the context for building a verb or a stage. kind names it in errors. specs
// lists the state tables that it may open, and f is the frame for its expressions.
func (ctx *OperatorContext) verbContext(kind string, specs []verb.TableSpec, f *expression.Frame) *verb.Context {
	var paced pace.Step
	// Some steps, such as those with a TTL, sort a backlog by time but take live records on
	// arrival. They can tell the two apart only if watermarks also say how far Kafka has been read
	// (Fronts). Otherwise paced stays zero, and they take all records on arrival.
	if ctx.Fronts {
		paced = ctx.setup.Pace
		paced.WithoutKafka = ctx.WithoutKafka
	}

	return &verb.Context{
		Frame: f, Groups: ctx.Groups, Owns: ctx.Owns, Now: ctx.Now, Reject: ctx.Reject, Late: ctx.Late, Sources: ctx.Sources,
		Topic: ctx.TopicName, Wake: ctx.Wake, Retrier: ctx.Retrier, NoRetries: ctx.NoRetries, Tracer: ctx.Tracer,
		Notices: ctx.Notices, Failing: ctx.Failing, LookupClock: ctx.LookupClock, EachChange: ctx.setup.EachChange,
		KeyRetries: ctx.KeyRetries, DeadLetters: ctx.DeadLetters, Merges: ctx.Merges, IsDimension: ctx.setup.IsDimension,
		Pairing: ctx.setup.Pairing, WholeLists: ctx.setup.WholeLists, Answer: ctx.setup.Answer,
		Presorted: ctx.setup.Marks.Presorted, Prune: ctx.pruner(f), Stamps: ctx.setup.Stamps,
		Lookup: ctx.setup.Lookup, LookupKeys: ctx.setup.LookupKeys, LendsStamps: ctx.setup.Marks.LendsStamps,
		Immediate: ctx.setup.Immediate, NetColumns: ctx.setup.NetColumns, Pace: paced, Replays: ctx.Replays,
		Validator: func() *step.Validator { return ctx.setup.validator(f) },
		Program:   ctx.setup.program,
		Positions: ctx.setup.Positions, AllowedDelay: ctx.AllowedDelay,
		Group: func(r *record.Record) record.KeyGroup { return EnsureGroup(r, ctx.Groups) },
		Table: func(name string) (verb.Table, error) { return ctx.openTable(kind, specs, name) },
	}
}

// keyRequired rejects records without a key.
type keyRequired struct{ next step.Func }

var errNoKey = errors.New("the record has no key, and an operator with state needs one")

// Apply implements step.Func.
func (k keyRequired) Apply(b *record.Batch, r *record.Record) (bool, error) {
	if r.Key == nil {
		return false, errNoKey
	}
	return k.next.Apply(b, r)
}

// Ahead lets the wrapped function see upcoming records, for example to prefetch their state.
func (k keyRequired) Ahead(records []record.Record) int {
	if a, ok := k.next.(step.Ahead); ok {
		return a.Ahead(records)
	}
	return len(records)
}

// validateBefore returns operator with validate in front of it. The result implements Timed and
// Parted if operator does. It hides any other optional interface.
func validateBefore(operator, validate verb.Operator) verb.Operator {
	validated := validatedOperator{operator, validate}
	timed, isTimed := operator.(verb.Timed)
	switch parted, isParted := operator.(Parted); {
	case isParted && isTimed:
		return struct {
			validatedParted
			advancer
		}{validatedParted{validated, parted}, timed}
	case isParted:
		return validatedParted{validated, parted}
	case isTimed:
		return struct {
			validatedOperator
			advancer
		}{validated, timed}
	}
	return validated
}

// advancer is what Timed adds to Operator.
type advancer interface {
	Advance(w record.Watermark, b *record.Batch) (verb.Progress, error)
}

// validatedOperator passes each batch through validate, and then through Operator.
type validatedOperator struct {
	verb.Operator
	validate verb.Operator
}

// Process implements Operator.
func (v validatedOperator) Process(b *record.Batch) error {
	if err := v.validate.Process(b); err != nil {
		return err
	}
	return v.Operator.Process(b)
}

// validatedParted is a validatedOperator for an operator with chunked output.
type validatedParted struct {
	validatedOperator
	parted Parted
}

// ProcessPart implements Parted.
func (v validatedParted) ProcessPart(b *record.Batch, bytes int) ([]record.Record, error) {
	if err := v.validate.Process(b); err != nil {
		return nil, err
	}
	return v.parted.ProcessPart(b, bytes)
}

// openTable opens a state table that is listed in specs. Unless the table is declared Unchecked, it
// refuses a write whose key a restore would put into another key group.
func (ctx *OperatorContext) openTable(kind string, specs []verb.TableSpec, name string) (verb.Table, error) {
	spec := tables.Find(specs, name)
	if spec == nil {
		return nil, fmt.Errorf("the verb %s opens the table %s, which its State does not list", kind, name)
	}
	t, err := ctx.State(name)
	if err != nil || spec.Unchecked {
		return t, err
	}
	return tables.Checked(t, spec, ctx.Groups, ctx.Owns), nil
}

// Build returns the operator that sets the key, for one subtask. Three optional wrappers surround
// the key expression. One drops unread columns (marks.go). Carry keeps the former key as a column
// (carry.go). Tagging attaches what last_row needs to pick the latest row (check/dates.go).
func (k *KeyChange) Build(ctx OperatorContext) (verb.Operator, error) {
	f := NewFrame(k.Scope, ctx)
	rekey := &step.Rekey{Frame: f, Key: ctx.setup.KeyRules.Program(k.Program), Deletes: k.Deletes}
	return ctx.each(k.Tagging.Around(k.Carry.around(ctx.pruning(rekey), f)), f), nil
}

// NewFrame returns a frame that knows the names of topics.
//
// A frame is the working memory in which one goroutine evaluates expressions over a record.
func NewFrame(scope *expression.Scope, ctx OperatorContext) *expression.Frame {
	f := scope.Frame(func(source int32) string {
		// A result that no single record has caused has the source -1, and so no topic.
		if source < 0 {
			return ""
		}
		return ctx.TopicName(source)
	})
	// setup.General is true if the fast paths of expressions are off, as with optimizer.rules:
	// false. With the fast paths, the steps share one scan of each JSON value.
	if ctx.setup.General {
		fastpath.Of(f).TurnOff()
	} else {
		fastpath.Of(f).Share(ctx.Scans)
	}
	return f
}

// EnsureGroup returns the key group of r, and computes it if it is unset. A record without a key
// gets its group from its input partition.
func EnsureGroup(r *record.Record, groups int) record.KeyGroup {
	if r.Group == record.NoGroup {
		if r.Key == nil {
			r.Group = record.KeyGroup(int(r.Partition) % groups)
		} else {
			r.Group = record.GroupOf(r.Key, groups)
		}
	}
	return r.Group
}

// StepContext returns the context for a step that belongs to no verb, and has the given tables.
func (ctx *OperatorContext) StepContext(name string, tables []verb.TableSpec) *verb.Context {
	return ctx.verbContext(name, tables, nil)
}

// CombinerContext returns the context for building the combiner of o, the step that pre-aggregates
// records before they are sent to the subtask of their key. A combiner has no state tables.
func CombinerContext(ctx OperatorContext, o *OperatorNode) *verb.Context {
	return ctx.verbContext(o.Verb, nil, NewFrame(o.Scope, ctx))
}
