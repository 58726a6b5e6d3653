package rules

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/schema/reading"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/connect/decode"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A table stores its rows as its schema has decoded them. If an edit adds the Protobuf field qty, the
// stored rows lack it, although their records had its bytes. A backfill cannot help, because it reads
// those same rows. And if an edit names the value 2 of an enum REFUNDED, the stored rows and the keys
// of groups still have "2".
//
// ../../doc.go defines "backfill".

// StoredRowsFitTheSchema refuses the rows of a source if its schema now decodes a field that the
// pipeline reads in another way. For an enum, the restore refuses only if a row has an affected value.
// Checkpoints remember the fields that are not read yet.
func (OnStep) StoredRowsFitTheSchema(p diff.Pair, t *decision.Transition) string {
	graph := p.Now.Graph()
	if graph == nil || graph.Source(stepname.Owner(t.To)) == nil {
		return ""
	}
	source := graph.Source(stepname.Owner(t.To))
	was, is := p.Before.ReadingOf(stepname.Owner(t.From)), p.Now.ReadingOf(source.Name)

	var inRows []reading.Difference
	var unread []string
	differences := rowDifferences(was, is, p.Before.Lacking()[t.From])
	if is.Row != nil {
		ofUnions := decode.BranchDifferences(p.Before.ConversionsOf(t.From), p.Now.ConversionsOf(t.To))
		differences = append(differences, ofUnions...)
	}
	for _, d := range differences {
		switch {
		case !readsPath(p.Now, source, d.Path):
			unread = dag.AppendNew(unread, d.String())
		case !followsRegistry(was, is, source, d):
			inRows = append(inRows, d)
		}
	}
	inKeys := keyDifferences(was.Key, is.Key)

	all := slices.Concat(inRows, inKeys)
	if i := slices.IndexFunc(all, func(d reading.Difference) bool { return d.Symbol == "" }); i >= 0 {
		return fmt.Sprintf("its stored rows were decoded with another schema: %s %s; %s",
			subjectOf(all[i]), all[i].Reason, adviceFor(is, all[i]))
	}
	if unread != nil {
		t.Do(action.RememberNulls{Columns: unread})
	}
	if all == nil {
		return ""
	}
	return checkSymbols(p, t, all[0], func() verb.Migration {
		return stage.CheckRows(func(key, row []byte) error { return staleRow(source.Name, key, row, inKeys, inRows) })
	})
}

// rowDifferences returns the differences of this edit, and those that the stored plan has listed.
func rowDifferences(was, is blueprint.Reading, listed []string) []reading.Difference {
	all := reading.Compare(was.Row, is.Row)
	if was.Row != nil { // otherwise another rule has made the list
		for _, text := range listed {
			all = append(all, reading.Earlier(text))
		}
	}
	return all
}

// followsRegistry reports whether a difference comes from a new version in the registry alone. A job
// meets that at any restart, which must not fail. It is an edit if the column was not read before.
func followsRegistry(was, is blueprint.Reading, source *dag.SourceNode, d reading.Difference) bool {
	if d.IsEarlier || d.IsOfColumn || !reading.FollowsRegistry(was.Row, is.Row) {
		return false
	}
	if readsAll := source.Demand.Columns.Names() == nil; readsAll || len(d.Path) == 0 {
		return true
	}
	return slices.Contains(was.Row.Columns(), d.Path[0]) && !slices.Contains(was.Unread, d.Path[0])
}

// keyDifferences leaves out the new fields of a key. Those change its meaning, which state_fits_keys.go
// judges.
func keyDifferences(was, is *reading.Schema) []reading.Difference {
	if reading.FollowsRegistry(was, is) {
		return nil
	}
	return slices.DeleteFunc(reading.Compare(was, is), func(d reading.Difference) bool { return d.IsNew })
}

func subjectOf(d reading.Difference) string {
	if len(d.Path) == 0 {
		return "the whole value"
	}
	return "the field " + d.Name()
}

func adviceFor(is blueprint.Reading, d reading.Difference) string {
	const rebuild = "run weir rebuild, which reads the topic again"
	if is.Row != nil && is.Row.Match == reading.ByPosition && d.IsNew {
		return "leave the field as it was, or without a default, and rename it or use COALESCE in the query; " +
			"or if the new schema fits all records, " + rebuild
	}
	return "undo that change, or " + rebuild
}

// checkSymbols makes the restore run a check for the changed enums, of which first is one.
func checkSymbols(p diff.Pair, t *decision.Transition, first reading.Difference, check func() verb.Migration) string {
	// As in StoredRowsKeepTheirPrimaryKey, --drop-state is the way past a failed check.
	if slices.Contains(p.Before.Unconverted, t.From) {
		return fmt.Sprintf("it may have stored %q for %s, which %s", first.Symbol, subjectOf(first), first.Reason)
	}
	// The warning also keeps a rebuild from starting with the stored rows; see kept.NeedsOnlyRows.
	t.Warn(cmp.Or(first.Name(), dag.WholeValue), verb.Kept,
		fmt.Sprintf("the start checks that no stored value is %q, because the field %s", first.Symbol, first.Reason))
	t.Do(action.Get[action.Migrate](t.Actions).After(check), action.CheckValues{})
	return ""
}

// staleRow returns an error if a stored row has a value of an enum under a former name.
func staleRow(table string, key, row []byte, inKeys, inRows []reading.Difference) error {
	for _, d := range inRows {
		if stage.HasSymbol(row, d.Path, d.Symbol) {
			return staleSymbol("table "+table, key, d)
		}
	}
	return staleKey("table "+table, key, inKeys)
}

// staleKey returns an error if a key is a former name of an enum's value, or has one as a part.
func staleKey(owner string, key []byte, differences []reading.Difference) error {
	for _, d := range differences {
		if string(key) == d.Symbol || bytes.Contains(key, []byte(`"`+d.Symbol+`"`)) {
			return staleSymbol(owner, key, d)
		}
	}
	return nil
}

func staleSymbol(owner string, key []byte, d reading.Difference) error {
	return fmt.Errorf("%s has stored %q for %s under the key %.256q, but that field %s; "+
		"undo that change, or run weir rebuild, which reads the topic again",
		owner, d.Symbol, subjectOf(d), key, d.Reason)
}

// StoredKeysFitTheSchema makes the restore check the keys of a step that is keyed by an enum of a
// stream, if the schema has changed that enum. One value would otherwise have two keys.
func (OnStep) StoredKeysFitTheSchema(p diff.Pair, t *decision.Transition) string {
	graph := p.Now.Graph()
	if graph == nil || graph.Operator(t.To) == nil {
		return ""
	}

	var changed []reading.Difference
	for i := range graph.Sources {
		s := &graph.Sources[i]
		was, is := p.Before.ReadingOf(s.Name).Row, p.Now.ReadingOf(s.Name).Row
		if s.Rows != nil || reading.FollowsRegistry(was, is) {
			continue
		}
		for _, d := range reading.Compare(was, is) {
			if d.Symbol != "" && isKeyedBy(graph, graph.Operator(t.To), s.Name, d.Path) {
				changed = append(changed, d)
			}
		}
	}
	if changed == nil {
		return ""
	}
	return checkSymbols(p, t, changed[0], func() verb.Migration {
		return verb.Migration{Value: func(e verb.Entry) ([]byte, bool, error) {
			return e.Value, true, step.Stop(staleKey(diff.NamesOf(p.Before, p.Now).Subject(t.To), e.Key, changed))
		}}
	})
}

// isKeyedBy reports whether the key of o reads the field at a path of a source, or a copy of it.
func isKeyedBy(g *dag.Graph, o *dag.OperatorNode, source string, path []string) bool {
	for side, streams := range o.InputsBySide() {
		key := o.KeyOf(side)
		if key == nil {
			continue
		}
		for _, read := range key.Program.Paths() {
			from, isCopy := steps.CopiedFrom(g, streams, read)[source]
			if n := min(len(from), len(path)); isCopy && slices.Equal(from[:n], path[:n]) {
				return true
			}
		}
	}
	return false
}

// readsPath reports whether a field of a source can affect a result. Within a column, SQL reads only
// the members that its ROW declares.
func readsPath(b *blueprint.Blueprint, source *dag.SourceNode, path []string) bool {
	columns := source.Demand.Columns
	switch {
	case len(path) > 0 && !columns.Has(path[0]):
		return false
	case len(path) <= 1, columns.Names() == nil:
		return true
	}

	declares := func(e *expr.Expr) bool {
		_, ofSide := expression.SideOf(e.Name)
		return e.Op == expr.Field && (e.Name == path[0] || ofSide == path[0]) && hasMember(e.Type, path[1:])
	}
	reads := func(p *expression.Program) bool {
		if p == nil {
			return false
		}
		if e := steps.SQL(p.Source()); e != nil {
			return e.Contains(declares)
		}
		return slices.ContainsFunc(p.Paths(), func(read []string) bool { return slices.Contains(read, path[0]) })
	}
	return slices.ContainsFunc(b.Graph().Operators, func(o dag.OperatorNode) bool {
		return b.Reaches(source.Name, o.Inputs()) && slices.ContainsFunc(o.Programs(), reads)
	})
}

// hasMember reports whether a value of type t may show the field at a path. A type without members,
// such as VARIANT, shows all.
func hasMember(t types.Type, path []string) bool {
	switch {
	case len(path) == 0, t.Members() == nil:
		return true
	case t.Kind != types.Struct:
		return hasMember(t.Element(), path)
	}
	return slices.ContainsFunc(t.Members(), func(m types.Member) bool {
		return m.Name == path[0] && hasMember(m.Type, path[1:])
	})
}
