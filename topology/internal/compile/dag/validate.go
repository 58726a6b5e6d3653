package dag

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
	"github.com/weirstream/weir/topology/internal/runtime/pairing"
	"github.com/weirstream/weir/topology/internal/runtime/position"
	"github.com/weirstream/weir/topology/internal/runtime/star"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A value that is no valid JSON must go to on_error, but a separate check would parse each value
// twice. So this file picks a step that parses (scans) the value anyway. In
//
//	orders -> filter: key != "test" -> map: {id: id}
//
// the map validates the records that it gets, and the filter only those that it drops.
//
// Each path from a JSON source validates the values for itself. A key change or a filter that does
// not read the value leaves validation to the next step if that step reads it, and validates only
// the records that it drops.
//
// The file also has StepSetup, which carries this choice and the planner's other decisions to a
// step.

// Validation says which records a step validates.
type Validation uint8

// A step validates no record, the records that it drops, or all records.
const (
	ValidateNone Validation = iota
	validateDropped
	ValidateAll
)

// HasRawJSON reports whether s has JSON values that no decoder has produced.
func (s *SourceNode) HasRawJSON() bool {
	return s.Shape.Format == format.JSON && !s.Decoding.DecodesValues()
}

// placeValidation decides which steps validate, in one pass from the sources.
func (g *Graph) placeValidation() {
	for i := range g.Sources {
		s := &g.Sources[i]
		// The source validates its values itself if it stores them in a table, or reads their event
		// time.
		s.Unvalidated = s.HasRawJSON() && s.Rows == nil && (s.Time == nil || !s.Extraction.Scope.ReadsValue())
	}
	unvalidated := func(stream string) bool { return g.Stream(stream).Unvalidated }
	for i := range g.Operators {
		switch o := &g.Operators[i]; {
		// A join validates in the step of each side. Any other operator has nothing to do if all
		// its input is validated already.
		case o.Sides != nil, !slices.ContainsFunc(o.From, unvalidated):
		// The key change parses the value anyway, or no later step does.
		case o.Key != nil && (o.Key.Scope.ReadsValue() || !o.verbLeadsToScan()):
			o.KeyValidation = ValidateAll
		// The verb does not parse the value, but its only reader leads to a step that does.
		case !o.Scope.ReadsValue() && o.verbLeadsToScan():
			o.KeyValidation, o.VerbValidation, o.Unvalidated = validateDropped, validateDropped, true
		// The verb parses the value, or it cannot leave the validation to a later step.
		default:
			o.KeyValidation, o.VerbValidation = validateDropped, ValidateAll
		}
	}
}

// verbLeadsToScan reports whether the verb of o scans the value, or passes it on to a single
// consumer that does so under the same on_error policy. To leave validation to a consumer, the verb
// must pass the value on unchanged, read it only through its expressions, and have no branches,
// which are further outputs. It must also have no state, nor a stage with state, because an invalid
// record would have changed the state by then.
func (o *OperatorNode) verbLeadsToScan() bool {
	defers := o.Compiled.PassesValues && o.Compiled.OnlyExpressions && !o.ByKey() && o.Rows == nil &&
		o.Compiled.Branches == nil
	return o.Scope.ReadsValue() || defers && o.Demand.scanned
}

// scansForInput reports whether the operator before o can leave validation to o. o must parse the
// value or lead to a step that does. It must not be a branch. It must have one input, and no
// on_error of its own, under which an invalid value would get another policy.
func (o *OperatorNode) scansForInput() bool {
	if o.Branch || o.OnError != nil || len(o.Inputs()) > 1 {
		return false
	}
	return o.Key != nil && o.Key.Scope.ReadsValue() || o.verbLeadsToScan()
}

// StepSetup has the decisions of the planner for one step. Package lower sets them with Configure,
// and most become the fields of the same names in verb.Context, which describes them.
type StepSetup struct {
	KeyRules   *KeyRules
	Validation Validation
	// Objects is true for each source whose values must be objects. It is nil if none must.
	Objects []bool
	// Tables is true for each source that is a table.
	Tables []bool
	// Marks are the optimizer's notes for the step.
	Marks Marks
	// Pairing tells a join how to find its matches; see shortcut/pairs.go. WholeLists lets the
	// aggregate function collect keep any number of values, up to a size in bytes, if its limit is
	// the highest allowed one.
	Pairing    *pairing.Plan
	WholeLists bool
	// General turns off the fast paths of the step's expressions, as optimizer.rules: false does.
	General bool
	// Excused makes an expression of the verb give null where it would fail, or false if it is a
	// condition; see excused.go.
	Excused bool
	// Pace tells how the step sorts a backlog; see lower/planner_ttl.go. Immediate makes it take
	// its records on arrival, and Stamps makes it stamp its results. NetColumns, if not nil, lets
	// the verb merge the changes of a row, because they go only to a sink with net changes that
	// writes these columns; see shortcut/net.go.
	Pace       pace.Step
	Immediate  bool
	Stamps     bool
	NetColumns []string
	// Positions is set if the verb must compare the positions of its records; see package reorder.
	Positions *position.Reader
	// PrunedOutput marks the result columns that nothing reads, and that may therefore stay null.
	// It may be nil.
	PrunedOutput *row.Schema
	// PrunedList is OperatorNode.PrunedList.
	PrunedList *expression.Program
	// MarksMoves makes the step mark each deletion after which the row returns (moves.go).
	// AwaitsReplacements makes it hold the result of a key while an outer join replaces its row
	// (replacements.go).
	MarksMoves         bool
	AwaitsReplacements bool
	// IsDimension is true if the results of an aggregate reach the right side of a join. The
	// aggregate then emits the first result of each key at once, even if it holds later ones until
	// the barrier. Otherwise the join would lack that row meanwhile.
	IsDimension bool
	// EachChange is true if each record that reaches a lookup stands for exactly one input record,
	// and has its Kafka timestamp. The lookup can then tell by the timestamps whether a row changed
	// before or after the record.
	EachChange bool
	// Listed is true for the stages of the tables in netting.EmitEachChange.
	Listed bool
	// A star is a group of foreign-key joins that store their common left table only once; see
	// package runtime/star. Star is set for the stage Rows that assembles their results. Answer is
	// set for each join and its left side, and encodes the right row that the join sends to that stage.
	Star   *star.Layout
	Answer func(dst, owner, left, right []byte, refers bool) ([]byte, error)
	// Lookup and LookupKeys give a join the rows and the keys of a file; see lower/file_table.go.
	Lookup     func(key []byte) []byte
	LookupKeys func() []string
}

// validator returns the validator of a step that runs its expressions in f, or nil if it needs none.
func (s StepSetup) validator(f *expression.Frame) *step.Validator {
	if s.Validation == ValidateNone {
		return nil
	}
	return &step.Validator{Frame: f, Objects: s.Objects, Tables: s.Tables, DroppedOnly: s.Validation == validateDropped}
}

// each returns the operator that validates records and applies apply, which uses the frame f.
func (ctx *OperatorContext) each(apply step.Func, f *expression.Frame) verb.Operator {
	return step.NewEach(ctx.setup.validator(f).Around(apply), ctx.Reject)
}

// NewValidation returns an operator that only validates records. scope describes their format and
// fields.
func NewValidation(ctx OperatorContext, scope *expression.Scope) verb.Operator {
	return ctx.each(step.Keep{}, NewFrame(scope, ctx))
}
