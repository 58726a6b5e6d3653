// Package views describes the outputs that a job serves over HTTP. A view is an upsert topic read
// as a table: the last record of each key is a row. If a sink named "totals" writes a table of
// counts by shop, a client can ask the view "totals" for the current count of one shop.
//
// The optional section "view:" of a sink (SinkNode.Served) adds settings such as indexes and
// aliases, and [Check] validates it. Checkpoints do not store that section, so another index or
// alias does not affect the stored state.
package views

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// Of returns the views of g in the order of its sinks. Sinks that write the same SQL table and
// topic share one view. An alias is dropped if a view or an earlier alias has that name.
func Of(g *dag.Graph) (views []viewdef.View) {
	taken := map[string]bool{}
	for i := range g.Sinks {
		k := &g.Sinks[i]
		name := nameOf(g, k)
		isSame := func(v viewdef.View) bool { return v.Name == name && v.Topic == k.Topic }
		if obstacle(g, k) != "" || slices.ContainsFunc(views, isSame) {
			continue
		}
		// Two views want the same name if a script drops a table, and creates one of that name for
		// another topic. The later view gets the name of its sink, which is unique.
		if taken[name] {
			name = k.Name
		}
		taken[name] = true
		views = append(views, describe(g, k, name))
	}

	for i := range views {
		views[i].Aliases = claim(taken, views[i].Aliases)
	}
	return views
}

// claim returns the names that are not in taken yet, and adds them to taken.
func claim(taken map[string]bool, names []string) (free []string) {
	for _, name := range names {
		if !taken[name] {
			taken[name] = true
			free = append(free, name)
		}
	}
	return free
}

// nameOf returns the name of the SQL table that k writes, or else the name of k.
func nameOf(g *dag.Graph, k *dag.SinkNode) string {
	if t := g.Names.TableOf(k.Name); t != nil {
		return t.Name
	}
	return k.Name
}

// obstacle returns the reason why the topic of k cannot be a view, or "" if it can. Every sink of
// that topic must write records that replace the previous one of their key (Graph.IsReadAsRows).
func obstacle(g *dag.Graph, k *dag.SinkNode) string {
	switch {
	case k.Route != nil:
		return "a view has one topic; use topic in place of topic_from"
	case k.Encoding == nil, len(k.Inputs) == 0, !g.IsReadAsRows(k):
		return "a view needs a topic in which a record replaces the previous one with its key; " +
			"do without omit_key, partitioner: round_robin and a destination that appends"
	}
	for i := range g.Sinks {
		if other := &g.Sinks[i]; other.Writes(k.Topic) && !g.IsReadAsRows(other) {
			return "the sink " + other.Name + " writes a stream to the same topic; give it another topic"
		}
	}
	return ""
}

// describe returns the view of the topic of k. The columns and settings come from k alone. Sinks
// and Inputs cover all sinks that write the topic.
func describe(g *dag.Graph, k *dag.SinkNode, name string) viewdef.View {
	l := layoutOf(g, k)
	v := viewdef.View{
		Name: name, Aliases: texts(k.Served.Get("aliases")), Topic: k.Topic, Key: l.Key, Columns: l.Columns, Open: l.Open,
		Indexes: indexesOf(k), Declared: k.Served.Given(), NewDecoder: l.NewDecoder,
		Decoding: l.Digest(), Retention: retentionOf(k, l),
	}
	if t := g.Names.TableOf(k.Name); t != nil && t.Alias != "" {
		v.Aliases = append(v.Aliases, t.Alias)
	}

	var streams []string
	for _, writer := range g.Sinks {
		if writer.Writes(k.Topic) {
			v.Sinks = append(v.Sinks, writer.Name)
			streams = append(streams, writer.From...)
		}
	}
	v.Inputs = inputsOf(g, streams)
	return v
}
