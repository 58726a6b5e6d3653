// Package views describes the upsert topics of a compiled graph as views, and checks the section view
// of its sinks. Checkpoints store nothing of this, so another index or name is no change of the job.
package views

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/viewdef"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// Of returns the views of g in the order of its sinks.
func Of(g *dag.Graph) (views []viewdef.View) {
	taken := map[string]bool{}
	for i := range g.Sinks {
		k := &g.Sinks[i]
		name := nameOf(g, k)
		isSame := func(v viewdef.View) bool { return v.Name == name && v.Topic == k.Topic }
		if obstacle(g, k) != "" || slices.ContainsFunc(views, isSame) {
			continue
		}
		if taken[name] { // the script has dropped a table, and used its name again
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

// claim returns the names that are not taken, and takes them.
func claim(taken map[string]bool, names []string) (free []string) {
	for _, name := range names {
		if !taken[name] {
			taken[name] = true
			free = append(free, name)
		}
	}
	return free
}

func nameOf(g *dag.Graph, k *dag.SinkNode) string {
	if t := g.Names.TableOf(k.Name); t != nil {
		return t.Name
	}
	return k.Name
}

// obstacle tells why the topic of k is no view. It returns "" for a view.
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
