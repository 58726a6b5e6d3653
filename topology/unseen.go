package topology

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/weirstream/weir/internal/report/rates"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// JSON has no schema, so a misspelled field such as amuont compiles, and silently gives null. The
// job therefore notes which fields its records have had, and this file warns of those that none has
// had.

// UnseenFields returns a message for each field that no record has had so far, in any plan of g in
// this process. It covers the top-level JSON fields that expressions read, and the nested fields
// that an operator drops or computes from their old values. For SQL, it also covers the members of
// a ROW, and reports each timestamp field whose values look like seconds instead of milliseconds.
//
// A message begins with the path of the operator or sink, or with its place in a script. One about
// a missing field has the number of records so far, so its text changes between calls. It is no
// longer returned once a record has had the field. Any goroutine may call UnseenFields.
func (g *Graph) UnseenFields() []string { return unseenFields(g.inner()) }

// Warnings gives the SchemaProblems and UnseenFields of a graph. Unlike those methods, it builds the
// internal graph only once, so it is cheap enough for each request of the job's status.
type Warnings struct {
	// Fields returns the counter of each watched field, with its message from UnseenFields. InSeconds
	// returns the other messages of UnseenFields. Any goroutine may call these functions.
	Fields                    func() []rates.Watched
	InSeconds, SchemaProblems func() []string

	graph func() *dag.Graph
}

// WatchWarnings returns the Warnings of g, which must not change afterwards.
func (g *Graph) WatchWarnings() *Warnings {
	graph := sync.OnceValue(g.inner)
	return &Warnings{
		Fields:         func() []rates.Watched { return watchedFields(graph()) },
		InSeconds:      func() []string { return fieldsInSeconds(graph()) },
		SchemaProblems: func() []string { return schemaProblems(graph()) },
		graph:          graph,
	}
}

// List returns the current messages. Any goroutine may call it.
func (w *Warnings) List() []string {
	return append(schemaProblems(w.graph()), unseenFields(w.graph())...)
}

func unseenFields(inner *dag.Graph) (messages []string) {
	for _, w := range watchedFields(inner) {
		if w.Unseen != "" && !slices.Contains(messages, w.Unseen) { // several steps can share a line
			messages = append(messages, w.Unseen)
		}
	}
	return append(messages, fieldsInSeconds(inner)...)
}

// withVariants returns the graphs of a script, of which the job runs one; see join_order.go. Those
// that do not run have seen no records, and so add no messages.
func withVariants(inner *dag.Graph) (all []*dag.Graph) {
	for _, other := range dag.OtherOrders(inner) {
		all = append(all, withVariants(other)...)
	}
	if inner.InMillis != nil {
		all = append(all, withVariants(inner.InMillis)...)
	}
	return append(all, inner)
}

// watchedFields collects the fields from each place where a graph has expressions.
func watchedFields(inner *dag.Graph) (all []rates.Watched) {
	for _, g := range withVariants(inner) {
		for i := range g.Sources {
			s := &g.Sources[i]
			path := pathOf(g, s.Name, "sources."+s.Name+".time.from")
			all = appendFields(all, rates.Key{Node: s.Name, Part: "time"}, path, s.Extraction.Scope)
		}
		for i := range g.Operators {
			all = appendOperatorFields(all, g, &g.Operators[i])
		}
		for _, s := range g.Sinks {
			var scopes []*expression.Scope
			for _, in := range s.Inputs {
				scopes = append(scopes, scopeOf(in.Key), in.TopicScope)
			}
			all = appendFields(all, rates.Key{Node: s.Name, Part: "sink"}, pathOf(g, s.Name, "sinks."+s.Name), scopes...)
		}
	}
	return all
}

func appendOperatorFields(all []rates.Watched, g *dag.Graph, o *dag.OperatorNode) []rates.Watched {
	all = appendFields(all, rates.Key{Node: o.Name}, operatorPath(g, o), scopeOf(o.Key), o.Scope)
	if o.Sides == nil {
		return all
	}

	read, path := o.Scope.Sides(), operatorPath(g, o)
	all = appendFields(all, rates.Key{Node: o.Name, Part: "left"}, path+" (left)", read[verb.Left])
	return appendFields(all, rates.Key{Node: o.Name, Part: "right"}, path+" (right)",
		o.Sides[verb.Right].Scope, read[verb.Right])
}

func operatorPath(g *dag.Graph, o *dag.OperatorNode) string {
	return pathOf(g, o.Name, "operators."+o.Name)
}

// pathOf returns the view and the line of a step that a script defines, and path for any other step.
func pathOf(g *dag.Graph, step, path string) string {
	return cmp.Or(g.Names.Locate(step, nil).String(), path)
}

// appendFields appends the fields of some scopes. A field gets only one message, also if several of
// the scopes read it.
func appendFields(all []rates.Watched, key rates.Key, path string, scopes ...*expression.Scope) []rates.Watched {
	named := map[string]bool{}
	for _, s := range scopes {
		if s == nil {
			continue
		}
		unseen := s.UnseenFields()
		for _, field := range s.Rates {
			key.Field = field.Name
			w := rates.Watched{Key: key, Counter: &field.Counter}
			i := slices.IndexFunc(unseen, func(f expression.UnseenField) bool { return f.Name == field.Name })
			if i >= 0 && !named[field.Name] {
				named[field.Name] = true
				w.Unseen = fmt.Sprintf("%s: no record of %d has had the field %s; %s",
					path, unseen[i].Records, field.Name, unseen[i].Advice)
			}
			all = append(all, w)
		}
	}
	return all
}

func fieldsInSeconds(inner *dag.Graph) (messages []string) {
	for _, g := range withVariants(inner) {
		for i := range g.Operators {
			messages = appendInSeconds(messages, operatorPath(g, &g.Operators[i]), &g.Operators[i])
		}
	}
	return messages
}

// appendInSeconds appends a message for each field that o reads as a timestamp, and whose values
// look like epoch seconds.
func appendInSeconds(messages []string, path string, o *dag.OperatorNode) []string {
	fields := dag.Union(scopeOf(o.Key).FieldsInSeconds(), o.Scope.FieldsInSeconds())
	for _, field := range fields {
		messages = append(messages, fmt.Sprintf("%s: the field %s has times in 1970, probably epoch seconds read as "+
			"milliseconds; if so, declare it as BIGINT, and use TO_TIMESTAMP_LTZ(%[2]s, 0)", path, field))
	}
	return messages
}

func scopeOf(k *dag.KeyChange) *expression.Scope {
	if k == nil {
		return nil
	}
	return k.Scope
}
