package topology

import (
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/verbs/delay"
	"github.com/weirstream/weir/topology/internal/verbs/lookup"
	"github.com/weirstream/weir/topology/verb"
)

// A field such as processed_at: now() has another value in each replay, and so has each field that is
// computed from it. This file follows such fields from their operators to a sink. It searches the
// texts of expressions for their names, so it may find too many, but misses none.

// Volatile describes the parts of a topic's records that come from the wall clock or from random values.
type Volatile struct {
	// Fields are the names of those fields.
	Fields       []string
	Key, Headers bool
	// Spreads is true if such values can cause other differences too, as in a filter.
	Spreads bool
	// Nests is true if a step may put a record with such fields into a field of its result.
	Nests bool
}

// IsVolatile reports whether e is a value that Volatile covers.
func (e Exception) IsVolatile() bool { return isVolatileKind(e.Kind) }

func isVolatileKind(kind string) bool {
	return kind == "now" || kind == "random" || kind == "current_watermark"
}

// volatility has the volatile fields of each stream so far.
type volatility struct {
	Volatile
	byStream map[string][]string
	// keys has the streams whose keys are volatile.
	keys map[string]bool
	// timestamp is true if a sink computes a volatile timestamp.
	timestamp bool
	// decided is a delay or a lookup for which a volatile value decides which results it has, or nil.
	decided *dag.OperatorNode
	// postponer is a delay whose time is volatile, or nil.
	postponer *dag.OperatorNode
}

func newVolatility() *volatility {
	return &volatility{byStream: map[string][]string{}, keys: map[string]bool{}}
}

// WhyUnrepeatable returns why volatile values keep the results of a replay from being compared with
// a topic, or "".
func WhyUnrepeatable(g *Graph, topic string) string {
	const cause = " from the clock or from random values, which a replay cannot repeat"
	switch v := volatileOf(g.inner(), topic, StreamsBefore(g, topic)); {
	case v.decided != nil && v.decided.Verb == delay.Name:
		return SubjectOf(g, v.decided.Name) + " holds records by a time or a key that comes" + cause
	case v.decided != nil:
		return SubjectOf(g, v.decided.Name) + " looks rows up by a key that comes" + cause
	case v.Key && UseOf(g, topic).Upserts:
		return "the keys of the rows come" + cause
	}
	return ""
}

// VolatileDelay names a step before a topic that holds records until a volatile time, or returns "". A
// replay gives those records other times than the job has given them.
func VolatileDelay(g *Graph, topic string) string {
	if o := volatileOf(g.inner(), topic, StreamsBefore(g, topic)).postponer; o != nil {
		return SubjectOf(g, o.Name)
	}
	return ""
}

// volatileOf describes the records of a topic. upstream has the streams that feed it.
func volatileOf(g *dag.Graph, topic string, upstream map[string]bool) *volatility {
	v := newVolatility()
	for i := range g.Operators { // they are in topological order
		if o := &g.Operators[i]; upstream[o.Name] {
			v.addOperator(o)
		}
	}
	for i := range g.Sinks {
		if k := &g.Sinks[i]; k.Topic == topic {
			v.addSink(k)
		}
	}
	return v
}

func (v *volatility) addOperator(o *dag.OperatorNode) {
	var in []string
	for _, stream := range o.Inputs() {
		in = dag.Union(in, v.byStream[stream])
	}
	v.addKeys(o, in)

	var inOutputs []*expression.Program
	for _, field := range o.Outputs {
		inOutputs = append(inOutputs, field.Programs...)
	}
	for _, x := range o.Expressions {
		onlyFillsField := (o.Op == dag.Project || o.Op == dag.Join) && slices.Contains(inOutputs, x.Program)
		reads, readsKey := isVolatile(x.Program, in), v.keys[o.Name] && mayReadKey(x.Program)
		v.Spreads = v.Spreads || !onlyFillsField && reads || readsKey
		if (reads || readsKey) && (o.Verb == delay.Name || isLookupKey(o, x)) {
			v.decided = o
		}
		if reads && o.Verb == delay.Name {
			v.postponer = o
		}
	}
	v.byStream[o.Name] = v.resultsOf(o, in)
}

// addKeys notes whether o gets volatile keys. Unless it has state by key, it only passes them on.
func (v *volatility) addKeys(o *dag.OperatorNode, in []string) {
	for side, streams := range o.InputsBySide() {
		hasOne := slices.ContainsFunc(streams, func(stream string) bool { return v.keys[stream] })
		if key := o.KeyOf(side); key != nil {
			hasOne = isVolatile(key.Program, in) || hasOne && mayReadKey(key.Program)
		}
		v.keys[o.Name] = v.keys[o.Name] || hasOne
	}

	v.Spreads = v.Spreads || v.keys[o.Name] && (o.Keyed || o.Rows != nil)
	if v.keys[o.Name] && delaysByWallClock(o) {
		v.decided = o
	}
}

func isLookupKey(o *dag.OperatorNode, x dag.VerbExpression) bool {
	return o.Verb == lookup.Name && strings.HasPrefix(x.Arg.Path, "operators."+o.Name+"."+lookup.Name+".by")
}

var keyWord = regexp.MustCompile(`(?i)\bkey\b`)

// mayReadKey reports whether p, which may be nil, may read the key of its record.
func mayReadKey(p *expression.Program) bool { return p != nil && keyWord.MatchString(p.Source()) }

// resultsOf returns the volatile fields in the results of o, whose input has those in in.
func (v *volatility) resultsOf(o *dag.OperatorNode, in []string) (out []string) {
	if o.KeepsFields() || len(o.Outputs) == 0 {
		out = slices.DeleteFunc(slices.Clone(in), func(name string) bool {
			return slices.ContainsFunc(o.Edits(), func(e verb.Edit) bool { return slices.Equal(e.Path, []string{name}) })
		})
	}
	v.Nests = v.Nests || len(in) > 0 && mayNest(o)
	n := o.Compiled.Traits.Nondeterminism
	isSupplied := n != nil && isVolatileKind(n.Kind)
	for _, field := range o.Outputs {
		reads := slices.ContainsFunc(field.Programs, func(p *expression.Program) bool { return isVolatile(p, in) })
		if field.Name != dag.WholeValue && (reads || isSupplied) {
			out = dag.Union(out, []string{field.Name})
			continue
		}
		// The result may be a copy of a whole input record, or contain one.
		if field.ReadsValue || slices.ContainsFunc(field.Programs, copiesRecord) {
			out = dag.Union(out, in)
		} else if reads {
			v.Spreads = true
		}
	}
	return out
}

// mayNest reports whether a field in the results of o can have a whole input record.
func mayNest(o *dag.OperatorNode) bool {
	hasRecord := func(f dag.OutputField) bool {
		return f.ReadsValue || f.Name != dag.WholeValue && slices.ContainsFunc(f.Programs, copiesRecord)
	}
	return len(o.Outputs) == 0 && !o.KeepsFields() || slices.ContainsFunc(o.Outputs, hasRecord)
}

func (v *volatility) addSink(k *dag.SinkNode) {
	for i, stream := range k.From {
		in, fields := &k.Inputs[i], v.byStream[stream]
		reads := func(p *expression.Program) bool { return isVolatile(p, fields) || v.keys[stream] && mayReadKey(p) }
		v.Fields = dag.Union(v.Fields, fields)
		if in.Key != nil {
			v.Key = v.Key || reads(in.Key.Program)
		} else {
			v.Key = v.Key || v.keys[stream] && !k.Encoding.OmitsKey
		}
		v.timestamp = v.timestamp || reads(in.Attributes.TimestampProgram())
		v.Headers = v.Headers || slices.ContainsFunc(in.Attributes.HeaderPrograms(), reads)
		v.Spreads = v.Spreads || len(fields) > 0 && (in.Format != format.JSON || k.CSV != nil)
	}
}

// isVolatile reports whether p, which may be nil, reads the wall clock or one of the fields.
func isVolatile(p *expression.Program, fields []string) bool {
	if p == nil {
		return false
	}
	text := p.Source()
	isRead := func(name string) bool {
		return regexp.MustCompile(`(^|\W)` + regexp.QuoteMeta(name) + `($|\W)`).MatchString(text)
	}
	readsAll := len(fields) > 0 && !copiesRecord(p) && dag.AllOfValue.MatchString(text)
	return expression.Lint(text).Clock || readsAll || slices.ContainsFunc(fields, isRead)
}

// copiesRecord reports whether p, which may be nil, is the whole value or one side of a join.
func copiesRecord(p *expression.Program) bool {
	return p != nil && (p.Source() == dag.WholeValue || slices.Contains(dag.SideNames[:], p.Source()))
}
