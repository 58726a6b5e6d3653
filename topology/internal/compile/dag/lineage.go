package dag

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// Many decisions depend on what lies upstream: which sources feed a window, or which stage stores
// the table that a join reads. Each node derives those facts from its inputs when it is added to
// the graph. For the filter in
//
//	shops (a table) -> filter: seats > 0
//
// Tables is [shops], Stores is [shops.rows], and Computed is false, because the values are
// unchanged.
//
// ../doc.go defines "lookup", "final row" and "due time".

// Lineage tells where the records of a stream come from. Streams share its slices.
type Lineage struct {
	// Streams names the sources whose records arrive without having been part of a table.
	Streams []string
	// Tables names the sources whose changes arrive as a table.
	Tables []string
	// Sources names the sources whose due times the records have. That excludes the table of a lookup.
	Sources []string
	// Joined is true downstream of a join other than a lookup. Such a record has the Kafka timestamp
	// of only one of its two input records, so a TTL raises that time to at least the event time.
	Joined bool
	// Computed is true if an operator has replaced the values of those sources. A sink then no
	// longer copies them, so their decoders are not given its schema (check/copies.go).
	// Edited is also true if an operator has changed single fields. The fields that the sources
	// declare then do not tell which fields the records have.
	// Rekeyed is true downstream of a key change. It is to keys what Computed is to values, and it
	// also means that the records of one key may come from several partitions, in no fixed order.
	Computed, Edited, Rekeyed bool
	// Tolerant is true if some records have an on_error policy other than "fail". That rules out a
	// combiner whose merge may fail, because one record of a partial result cannot be dropped.
	Tolerant bool
	// DeadLetters and LateLetters are true if on_error or on_late writes some records to a topic.
	// Those records must be whole, so the optimizer does not prune the input of an operator that may
	// reject them; see WritesRejected.
	DeadLetters, LateLetters bool
	// Superseding is true if a record may replace the previous one of its key, although it has an
	// earlier time. Sorting such records by time could put a stale one last.
	Superseding bool
	// FinalTTL is the shortest TTL that makes rows final, in milliseconds, or 0.
	FinalTTL int64
	// Calm is the time in milliseconds after a row's last change in which no TTL can make it final.
	// Within that time, a join can match the row without waiting to learn whether it has expired.
	// 0 promises nothing, and so is always safe.
	Calm int64
	// KeyParts has the types of the parts of the key. It is nil if their number is unknown.
	KeyParts []*scalar.Type
	// Stores names the nearest stages upstream that store the rows of a table. SinceStored
	// describes what was done to the rows after those stages; see DescribeTables.
	Stores, SinceStored []string
	// Splitters names the operators with branches that the rows of a table have passed, nearest first.
	Splitters []string
	Identity  Identity
	// Dating extracts the event time that the key of a row contains, as the key of a join's result
	// does. It is nil if the keys contain none.
	Dating latest.Dating
}

// Identity tells whether the records of a stream can have idempotency keys: IDs by which a service
// recognizes a repeated call.
//
// Such a key is made of the topic, partition and offset of the input record. A flat_map makes
// several results of one record, so it adds an index: the position of each result among them.
type Identity struct {
	// Unique is true if no two records have the same topic, partition, offset and indexes, and if a
	// replay gives each record the same ones again.
	Unique bool
	// Numberers names the operators that must each add an index to the origin of their results.
	// topics are those from which the records come.
	Numberers []string
	topics    []string
}

// AddSource appends a source and derives its Lineage.
func (g *Graph) AddSource(s SourceNode) {
	l := &s.Lineage
	l.Sources, l.Tolerant = []string{s.Name}, s.OnError.Policy != Fail
	l.DeadLetters, l.LateLetters = s.OnError.writesTopic(), s.OnLate.writesTopic()
	switch {
	case s.File != nil: // it sends no records
	case s.Rows == nil: // a stream
		l.Streams, l.Identity = l.Sources, Identity{Unique: true, topics: []string{s.Topic}}
	default: // a table
		l.Tables = l.Sources
		l.storedBy(s.Name)
	}
	g.Sources = append(g.Sources, s)
}

// AddOperator appends an operator whose inputs are in the graph, and derives its Lineage.
func (g *Graph) AddOperator(o OperatorNode) {
	// left and both differ only for a join, where both includes the right side.
	left, both := g.Merged(o.From), g.Merged(o.Inputs())
	o.Lineage = Lineage{
		Sources:  left.Sources,
		Joined:   o.joined(left),
		Computed: left.Computed || !o.KeepsFields(),
		Edited:   left.Edited || !o.Compiled.PassesValues,
		Rekeyed:  left.Rekeyed || o.Key != nil,
		Tolerant: !g.FailsOnError(&o),
		Identity: left.Identity.behind(&o),
		Dating:   g.datingOf(&o),
		FinalTTL: o.finalTTL(both.FinalTTL),
		Calm:     o.calm(left.Calm),
	}
	l := &o.Lineage
	l.DeadLetters, l.LateLetters = o.deadLetters(both.DeadLetters), both.LateLetters
	// Each result of a running aggregate replaces the previous one (Supersedes). Without event
	// time, nothing keeps the times of those results ascending.
	l.Superseding = o.Rows == nil && (left.Superseding || o.Compiled.Supersedes && !o.Out.Timed)
	// In a join that makes a table, a change of either side causes results.
	if o.Compiled.MakesTable {
		l.Sources = both.Sources
	}
	// The parts are unknown downstream of a join, and downstream of a verb that makes its own keys
	// (KeyMeans).
	if o.Compiled.KeyMeans == "" && o.Sides == nil {
		l.KeyParts = left.KeyPartsAfter(o.Key, o.In.Types)
	}
	// A top with several rows for a key appends a number: [shop] becomes [shop, 2].
	if o.Compiled.Traits.Ranked.Numbered {
		if list := left.KeyPartsAfter(o.Key, o.In.Types); list != nil {
			l.KeyParts = append(slices.Clip(list), scalar.OfStorage(row.Int))
		}
	}
	// A verb that handles each row alone, as a filter does, leaves the rows in their branches.
	if o.Compiled.Tables == verb.RowByRow {
		l.Splitters = left.Splitters
	}
	if o.PassesTable() && len(o.Compiled.Branches) > 0 {
		// o splits a table into branches. They must not be written to the same topic, because the
		// tombstone for a row that leaves one branch could delete that row of the other branch.
		// check/branches.go uses Splitters to refuse that.
		l.Splitters = append([]string{o.Name}, l.Splitters...)
	}
	switch {
	// The results are a table that o stores, a table that o only passes on, or a stream.
	case o.Out.Table && o.Rows != nil:
		l.Tables = both.Tables
		l.storedBy(o.Name)
	case o.Out.Table:
		l.Tables, l.Stores = both.Tables, both.Stores
		l.SinceStored = []string{both.DescribeTables() + ", then " + o.Does}
	case o.Rows == nil:
		l.Streams = both.Streams
	}
	g.appendOperator(o)
}

// appendOperator adds o to the list and to its index. The first operator with a name keeps that name.
func (g *Graph) appendOperator(o OperatorNode) {
	if g.positions == nil {
		g.positions = map[string]int{}
	}
	if _, known := g.positions[o.Name]; !known {
		g.positions[o.Name] = len(g.Operators)
	}
	g.Operators = append(g.Operators, o)
}

// joined reports whether the results of o come from a join other than a lookup. left is the lineage
// of its left side.
func (o *OperatorNode) joined(left *Lineage) bool {
	return left.Joined || o.Sides != nil && !o.looksUp()
}

// storedBy notes that the rows come directly from the stage Rows of owner.
func (l *Lineage) storedBy(owner string) {
	l.Stores, l.SinceStored = []string{owner + stepname.Rows}, []string{"rows"}
}

// DescribeTables describes the operators that the rows have passed since a stage stored them, as in
// "rows, then filter seats > 0". It returns "" without a table. The blueprint stores this text
// (TableArg), so that an edit of those operators is detected.
func (l *Lineage) DescribeTables() string { return strings.Join(l.SinceStored, "; ") }

// Merged returns the Lineage of several streams together. For more than one stream, Calm, KeyParts,
// Splitters and Dating are zero. For one, the result is the stream's own Lineage, and not a copy.
func (g *Graph) Merged(streams []string) *Lineage {
	if len(streams) == 0 {
		return new(Lineage)
	}
	a := &g.Stream(streams[0]).Lineage
	for _, name := range streams[1:] {
		b := &g.Stream(name).Lineage
		a = &Lineage{
			Streams:     Union(a.Streams, b.Streams),
			Tables:      Union(a.Tables, b.Tables),
			Sources:     Union(a.Sources, b.Sources),
			Joined:      a.Joined || b.Joined,
			Computed:    a.Computed || b.Computed,
			Edited:      a.Edited || b.Edited,
			Rekeyed:     a.Rekeyed || b.Rekeyed,
			Tolerant:    a.Tolerant || b.Tolerant,
			DeadLetters: a.DeadLetters || b.DeadLetters,
			LateLetters: a.LateLetters || b.LateLetters,
			Superseding: a.Superseding || b.Superseding,
			FinalTTL:    pace.Shortest(a.FinalTTL, b.FinalTTL),
			Stores:      slices.Concat(a.Stores, b.Stores),
			SinceStored: slices.Concat(a.SinceStored, b.SinceStored),
			Identity:    a.Identity.merged(b.Identity),
		}
	}
	return a
}

// StreamPolicy returns the on_error that o sets for its records from here on, or nil. An operator
// with FunctionErrors sets none, because its on_error covers only its own function.
func StreamPolicy(o *OperatorNode) *ErrorPolicy {
	if o.Compiled.Traits.FunctionErrors {
		return nil
	}
	return o.OnError
}

// writesTopic reports whether p, which may be nil, is dead_letter.
func (p *ErrorPolicy) writesTopic() bool { return p != nil && p.Policy == DeadLetter }

// deadLetters reports whether on_error writes to a topic from o on. inherited tells that for its
// inputs.
func (o *OperatorNode) deadLetters(inherited bool) bool {
	if policy := StreamPolicy(o); policy != nil {
		return policy.writesTopic()
	}
	return inherited
}

// WritesRejected reports whether o may write an input record to a topic for dead letters or late
// records. The topic may come from the on_error that applies to the stream, from that of o alone
// (see StreamPolicy), or from on_late.
func (o *OperatorNode) WritesRejected() bool {
	return o.Lineage.DeadLetters || o.OnError.writesTopic() || o.Compiled.ReportsLate && o.Lineage.LateLetters
}

// FailsOnError reports whether on_error is fail for every record that reaches o.
func (g *Graph) FailsOnError(o *OperatorNode) bool {
	if policy := StreamPolicy(o); policy != nil {
		return policy.Policy == Fail
	}
	return !g.Merged(o.Inputs()).Tolerant
}

// KeyPartsAfter returns KeyParts after a key change over records of the given types. key may be nil.
//
// The key [shop, day] has two parts. A single field with a known type has one.
func (l *Lineage) KeyPartsAfter(key *KeyChange, types scalar.Record) []*scalar.Type {
	if key == nil {
		return l.KeyParts
	}
	e := key.Program.Scalar()
	if c, ok := e.Root.(scalar.Column); ok && c.Kind == scalar.Field && e.Type != row.Any {
		return []*scalar.Type{key.Program.StaticType()}
	}
	return types.Elements(e.Root)
}

// merged returns the identity of the union of two streams. If both come from one topic, a record
// may arrive twice with the same offset, and is not unique.
func (id Identity) merged(other Identity) Identity {
	topics := Union(id.topics, other.topics)
	repeats := len(topics) < len(id.topics)+len(other.topics)
	// All records of a stream must have the same number of indexes. So the union is not unique if
	// either stream has passed a flat_map, which adds an index.
	numbered := id.Numberers != nil || other.Numberers != nil
	return Identity{Unique: id.Unique && other.Unique && !repeats && !numbered, topics: topics}
}

// behind returns the identity of the results of o. A verb with at most one result for a record
// keeps it. A flat_map (Elements) extends it by the index of each result. The results are not
// unique if o stores them as a table. Neither are those of a verb with state downstream of a
// flat_map, because that verb does not keep the indexes.
func (id Identity) behind(o *OperatorNode) Identity {
	replacesIndexes := o.Keyed && id.Numberers != nil
	switch results := o.Compiled.Traits.Results; {
	case !id.Unique || o.Rows != nil:
	case results == verb.Elements:
		return Identity{Unique: true, Numberers: append(slices.Clip(id.Numberers), o.Name), topics: id.topics}
	case results == verb.OneAtMost && !replacesIndexes:
		return id
	}
	return Identity{}
}
