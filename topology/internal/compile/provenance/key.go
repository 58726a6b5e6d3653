package provenance

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/described"
	"github.com/weirstream/weir/topology/internal/eval/edit"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// Key returns what the key of o computes from the records of the sources.
//
// A blueprint does not show which operator has set a key. If an earlier one has, the names in the key
// may stand for other columns by now. The stored meaning then differs from that over the input of o.
func Key(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) *Term {
	text, typeName := dag.CutKeyType(o.Key)
	t := Value(b, o.From, text)
	if t == nil || strings.Contains(o.Key, dag.OrElse) {
		return nil
	}

	if withoutRemarks(b, o.KeyMeans) != meaning(b, o.From, o.Key) {
		return nil
	}
	if strings.Contains(o.KeyMeans, dag.AsDecimal) {
		t = call(dag.AsDecimal, t)
	}
	return call("key as "+typeName, t)
}

// withoutRemarks removes from a stored meaning what the declarations of the sources have added.
func withoutRemarks(b *blueprint.Blueprint, means string) string {
	remarks := []string{dag.AsDecimal, " where left = left.value"}
	for field, form := range b.Times {
		_, name, _ := strings.Cut(field, ".")
		remarks = append(remarks, edit.Describe(edit.NoteConversion(nil, edit.Path{name}, form), []string{name}))
	}

	for _, remark := range remarks {
		means = strings.ReplaceAll(means, remark, "")
	}
	return means
}

// meaning is dag.MeaningOf for a stored expression whose Value is known, which limits the work.
func meaning(b *blueprint.Blueprint, streams []string, text string) string {
	if dag.IsName(text) {
		return fieldMeaning(b, streams, text)
	}

	var made []string
	for _, name := range fieldsIn(text) {
		if m := fieldMeaning(b, streams, name); m != name {
			made = append(made, name+" = "+m)
		}
	}
	return dag.Where(text, made)
}

func fieldMeaning(b *blueprint.Blueprint, streams []string, name string) string {
	last := len(streams) - 1
	if last < 0 {
		return ""
	}
	if last > 0 {
		both := []string{fieldMeaning(b, streams[:last], name), fieldMeaning(b, streams[last:], name)}
		slices.Sort(both)
		return strings.Join(slices.Compact(both), dag.OrElse)
	}

	o := b.Operator(streams[0])
	if o == nil {
		return name
	}
	if described.OnlySelects(o) {
		return fieldMeaning(b, o.From, name)
	}

	fields := described.FieldsOf(o)
	text := fields.Expression(name)
	if described.Maps(o) {
		return meaning(b, o.From, text)
	}

	left := described.LeftField(text)
	if m := fieldMeaning(b, o.From[:len(o.From)-1], left); m != left {
		return dag.Where(text, []string{"left." + left + " = left." + m})
	}
	return text
}

// fieldsIn returns the fields that a stored expression or key reads.
func fieldsIn(text string) []string {
	text, _ = dag.CutKeyType(text)
	names, isSQL := expression.SQLNames(text)
	if isSQL {
		return names
	}

	for _, c := range (scalar.Expr{Root: expression.Parse(text)}).Columns() {
		names = append(names, c.Name())
	}
	return names
}
