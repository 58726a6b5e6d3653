package diff

import (
	"cmp"
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/provenance"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/row"
)

// A row holds a TIMESTAMP(3) as a number, and a time with more digits as text. So an edit to
// TIMESTAMP(6) must convert the stored records. A type with more than three digits is called Fine.
// This file finds the columns and their conversions.
//
// When the precision of a timestamp changes, the stored records of a stream get the new type. The
// rows of a table do so only if nothing reads that column, because readers must take back exactly
// what they got.

// DigitEdits returns a conversion for each timestamp column of one side whose precision changes.
// The parameter now has the new columns of that side. Input.Definition gives the typed expression
// behind a column.
func (p Pair) DigitEdits(side int, now keyed.Values) keyed.Edits {
	edits := keyed.Edits{Renamed: formerTimes(p), Casts: map[string]keyed.Cast{}}
	was := provenance.Input{Pipeline: p.Before, Streams: p.Was.Sides()[side]}
	is := provenance.Input{Pipeline: p.Now, Streams: p.Is.Sides()[side]}
	for _, column := range now.Columns {
		name := column[0]
		stored := cmp.Or(edits.Renamed[name], name)
		if cast, ok := digitCast(was.Definition(stored), is.Definition(name)); ok {
			edits.Casts[name] = cast
		}
	}
	return edits
}

// digitCast returns the conversion from the type of was to that of is. ok is true if both are the
// same kind of timestamp with different precisions, and at least one is Fine.
func digitCast(was, is steps.Tree) (_ keyed.Cast, ok bool) {
	if was.Type == is.Type {
		return keyed.Cast{}, false
	}

	from, to := was.SQLType(), is.SQLType()
	return keyed.Cast{
		Apply: func(v row.Value) (row.Value, error) { return sqleval.WithDigits(v, from, to) },
		// A Fine type can hold the year 0, and the other types begin with the year 1.
		MayFail: !to.Fine,
	}, from.Kind == to.Kind && (from.Fine || to.Fine)
}

// StoredDigitEdits returns the conversions of the timestamps in the state of a step.
//
// If its rows can be retracted, a column that is read is not converted, because its readers must
// take back the value that they got. An unread column of such rows is converted only if the row
// could not hold it otherwise, because it changes between a number and a text. From 6 digits to 9,
// for example, it stays a text, and its stored value can stay too.
//
// A stage that sorts only for a sink needs no conversion, because its records are already encoded.
func (p Pair) StoredDigitEdits(side int, stored, now keyed.Values) keyed.Edits {
	if p.Now.Graph() == nil || inspect.SortsResults(p.Is) {
		return keyed.Edits{Renamed: map[string]string{}}
	}

	edits := p.DigitEdits(side, now)
	if len(edits.Casts) == 0 || p.storesStream(side) {
		return edits
	}
	for _, column := range now.Columns {
		// A column is a pair of name and type, so stored has it only if its stored type stays the
		// same.
		if slices.Contains(stored.Columns, column) || inspect.ReadFromStored(p.Now, p.Is, side).Has(column[0]) {
			delete(edits.Casts, column[0])
		}
	}
	return edits
}

// formerTimes returns the stored name of a deduplication's time column, by its new name. For the
// first row of each key by ts, SQL puts a map before the verb, and generates a name for the time in
// it. That name depends on the precision, so the column would otherwise count as removed and added.
func formerTimes(p Pair) map[string]string {
	names := map[string]string{}
	was, is := candidatesOf(p.Before, p.Was), candidatesOf(p.Now, p.Is)
	if was == nil || is == nil {
		return names
	}
	for _, c := range is.Step.Columns {
		if former := is.Step.FormerTime(was.Step, c.Name); former != "" {
			names[c.Name] = former
		}
	}
	return names
}

// candidatesOf returns the operator that makes the input of a deduplication. It returns nil for
// other steps.
func candidatesOf(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) *blueprint.OperatorBlueprint {
	if o.Step.Kind != steps.Deduplicate || len(o.From) != 1 {
		return nil
	}
	return b.Operator(o.From[0])
}

// PrunedTimes returns the timestamp columns of one side whose precision changes, which the stored
// step has dropped from its rows as unread, and which are still unread. in is the conversion of
// those rows.
//
// With optimizer.prune_state, a step stores null in place of an unread text, such as a TIMESTAMP(6),
// but still stores an unread number, such as a TIMESTAMP(3). After an edit from 6 to 3, the new plan
// would therefore claim that the rows have the column, although the old rows have null there. The
// caller treats it as an added column, so that a later edit which reads it learns of the nulls.
func (p Pair) PrunedTimes(side int, in *keyed.Reshaping) (columns []string) {
	// was.Kept lists, by side, the columns that the stored rows are sure to have, and is nil for whole
	// rows. This call makes it reflect any further columns that a shortcut has dropped.
	was, _ := WithShortcutFields(*p.Was, *p.Is, p.Now)
	if side >= len(was.Kept) || was.Kept[side] == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(in.Casts)) {
		if !slices.Contains(was.Kept[side], in.StoredName(name)) && !inspect.ReadFromStored(p.Now, p.Is, side).Has(name) {
			columns = append(columns, name)
		}
	}
	return columns
}

// storesStream reports whether nothing retracts the stored records of one side, or their results.
// The stages other than Order never qualify. For that stage, the input must be a stream. For a
// verb, the output must be one too.
func (p Pair) storesStream(side int) bool {
	sorts := p.Is.StateKind == stage.Order
	if stage.IsKind(p.Is.StateKind) && !sorts {
		return false
	}
	o := p.Now.Graph().Operator(stepname.Owner(p.Is.Name))
	return o != nil && !o.VerbInput(side).Table && (sorts || !o.Out.Table)
}

// CastsStreams reports whether the edit changes a precision, and the restore converts the records
// of each side that this affects. Each such side must be a stream. inputs has the planned
// conversions. The caller may then compare the plans WithoutDigits.
func (p Pair) CastsStreams(inputs []*keyed.Reshaping) (casts bool) {
	for side, in := range inputs {
		if len(p.DigitEdits(side, in.To).Casts) == 0 {
			continue
		}
		if len(in.Casts) == 0 || !p.storesStream(side) {
			return false
		}
		casts = true
	}
	return casts
}

// WithoutDigits returns the same two steps in copies of both plans from which the precisions of
// timestamps are removed. Once the records are converted, a change of precision no longer matters, so
// the usual rules can compare these copies for any other change. In the copy of the stored plan, the
// time column of a deduplication also appears under its new name; see formerTimes.
func (p Pair) WithoutDigits() Pair {
	before, now := planWithoutDigits(p.Before), planWithoutDigits(p.Now)
	for name, former := range formerTimes(p) {
		step := candidatesOf(before, p.Was).Step
		column := step.Column(former)
		column.Name = name
		step.Columns = append(step.Columns, column)
	}
	return NewPair(before, now, before.Operator(p.Was.Name), now.Operator(p.Is.Name))
}

// planWithoutDigits returns a copy of b whose steps have no precisions of timestamps.
func planWithoutDigits(b *blueprint.Blueprint) *blueprint.Blueprint {
	b = b.Clone()
	for i, o := range b.Operators {
		b.Operators[i].Step = o.Step.WithoutDigits()
	}
	return b
}
