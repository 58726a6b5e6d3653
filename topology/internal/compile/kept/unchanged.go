package kept

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema/reading"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/released"
	"github.com/weirstream/weir/topology/internal/compile/steps"
)

// A rebuild replays the queries that an edit has changed, and may keep the others. This file
// compares two blueprints from each sink back to its sources, and follows only the fields that are
// read. So if a shared view gets another formula for tax, a query that reads only its id is
// unchanged.

// Unchanged returns the topics for which both pipelines have the same query. The names of operators
// do not count, and neither do the columns of a view that the query does not read.
func Unchanged(before, now *blueprint.Blueprint) map[string]bool {
	// Plans of version 0 describe operators only in prose. Give both blueprints comparable expression
	// trees.
	before, now = released.WithSteps(before, now)
	q := queries{before: before, now: now, known: map[[3]string]bool{}}

	topics := map[string]bool{}
	for _, k := range now.Sinks {
		if slices.EqualFunc(sinksOf(before, k.Topic), sinksOf(now, k.Topic), q.sameSink) {
			topics[k.Topic] = true
		}
	}
	return topics
}

// sinksOf returns the sinks of b that write topic.
func sinksOf(b *blueprint.Blueprint, topic string) []blueprint.SinkBlueprint {
	return slices.DeleteFunc(slices.Clone(b.Sinks), func(k blueprint.SinkBlueprint) bool { return k.Topic != topic })
}

// queries compares the streams of two pipelines.
type queries struct {
	before, now *blueprint.Blueprint
	// known caches the results of sameStream, by the two streams and the fields that are read.
	// Without it, the number of paths to compare could be exponential.
	known map[[3]string]bool
}

// sameSink reports whether two sinks have the same format, equal inputs, and the same key
// expression for the rows of a table (TableKey). The spelling of that expression may differ.
func (q *queries) sameSink(was, is blueprint.SinkBlueprint) bool {
	sameKey := was.TableKey == is.TableKey || expression.SameSyntax(is.TableKey)(was.TableKey)
	return sameKey && was.Format == is.Format && q.sameStreams(was.From, is.From, fields{anyField})
}

// sameStreams applies sameStream to two lists of streams, pair by pair.
func (q *queries) sameStreams(was, is []string, read fields) bool {
	return slices.EqualFunc(was, is, func(a, b string) bool { return q.sameStream(a, b, read) })
}

// sameStream reports whether two streams have the same records, as far as the given fields tell.
func (q *queries) sameStream(was, is string, read fields) bool {
	a, b := q.before.Operator(was), q.now.Operator(is)
	// A name without an operator is a source.
	if a == nil || b == nil {
		return was == is && sameSource(q.before, q.now, is) && q.sameDecoding(is, read)
	}

	key := [3]string{was, is, strings.Join(read, "\x00")}
	if _, known := q.known[key]; !known {
		former, step := read.project(a.Step), read.project(b.Step)
		q.known[key] = sameStep(former, step) && q.sameStreams(a.From, b.From, read.before(step))
	}
	return q.known[key]
}

// sameSource reports whether both pipelines have the source, with the same topics or file, format
// and decoding of keys. The function Options describes its other settings, which a blueprint lacks.
func sameSource(before, now *blueprint.Blueprint, name string) bool {
	was, is := before.Source(name), now.Source(name)
	return was != nil && is != nil && *was == *is && before.DecodedKey(name) == now.DecodedKey(name)
}

// sameDecoding reports whether the schemas of a source give the keys and the given fields the same
// values. A new version in a registry is no edit.
func (q *queries) sameDecoding(source string, read fields) bool {
	was, is := q.before.ReadingOf(source), q.now.ReadingOf(source)
	matters := func(d reading.Difference) bool { return len(d.Path) == 0 || read.has(d.Path[0]) }
	return (reading.FollowsRegistry(was.Key, is.Key) || reading.Compare(was.Key, is.Key) == nil) &&
		(reading.FollowsRegistry(was.Row, is.Row) || !slices.ContainsFunc(reading.Compare(was.Row, is.Row), matters))
}

// sameStep reports whether two steps have the same verb, columns, keys and options. Options that
// only concern timing, such as a TTL, count too.
func sameStep(was, is *steps.Step) bool {
	return was.Kind == is.Kind && was.SameColumns(is) &&
		slices.EqualFunc(was.Options, is.Options, steps.Option.Same) &&
		slices.EqualFunc(was.Keys[:], is.Keys[:], steps.Value.Same)
}

// fields names the fields of a stream that a query reads.
type fields []string

// anyField stands for all fields.
const anyField = ""

// has reports whether f includes a field, by its name or through anyField.
func (f fields) has(name string) bool {
	return slices.Contains(f, anyField) || slices.Contains(f, name)
}

// project returns a copy of a map step with only the columns in f. It returns any other step
// unchanged.
func (f fields) project(s *steps.Step) *steps.Step {
	if s.Kind != steps.Map {
		return s
	}
	projected := *s
	projected.Columns = slices.DeleteFunc(slices.Clone(s.Columns), func(c steps.Value) bool { return !f.has(c.Name) })
	return &projected
}

// before returns the fields of the input of s that the fields f of its results depend on.
//
// For map: {id: id, net: total - tax} and f = [id], project has removed net, so the result is [id].
func (f fields) before(s *steps.Step) (read fields) {
	// The step's expressions do not show all that it reads.
	if s.ReadsAll || s.Hidden {
		return fields{anyField}
	}
	// The step may pass fields on unchanged, as a filter does.
	if s.Passes || s.Columns == nil {
		read = slices.Clone(f)
	}

	// These are all expressions of the step. Parts has those inside formulas, such as price in
	// sum(price).
	values := slices.Concat(s.Keys[:], s.Columns, s.Parts)
	for _, o := range s.Options {
		values = append(values, o.Values...)
	}
	for _, v := range values {
		read = appendFields(read, v.Tree)
	}
	slices.Sort(read)
	return slices.Compact(read)
}

// appendFields appends the fields that t reads. In a join, left.id also counts as id, for both
// inputs.
func appendFields(read fields, t steps.Tree) fields {
	switch {
	// An Unchecked tree has not been analyzed, and may read any field. dag.WholeValue is the name
	// under which an expression reads the record's entire value, and so all its fields.
	case t.Op == steps.Unchecked, t.Op == steps.Attribute && t.Name == dag.WholeValue:
		read = append(read, anyField)
	case t.Op == steps.Field, t.Op == steps.NamedKey:
		read = append(read, t.Name)
		if side, field := expression.SideOf(t.Name); side >= 0 {
			read = append(read, field)
		}
	}
	for _, arg := range t.Args {
		read = appendFields(read, arg)
	}
	return read
}
