package topology

import (
	"fmt"
	"slices"
	"sync"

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
// A message begins with the path of the operator or sink. One about a missing field has the number
// of records so far, so its text changes between calls. It is no longer returned once a record has
// had the field. Any goroutine may call UnseenFields.
func (g *Graph) UnseenFields() []string { return unseenFields(g.inner()) }

// Warnings gives the SchemaProblems and UnseenFields of a graph. Unlike those methods, it builds
// the internal graph only once, so it is cheap enough for each request of the job's status. It is
// for Weir's own packages.
type Warnings struct{ graph func() *dag.Graph }

// WatchWarnings returns the Warnings of g, which must not change afterwards.
func (g *Graph) WatchWarnings() *Warnings { return &Warnings{sync.OnceValue(g.inner)} }

// List returns the current messages. Any goroutine may call it.
func (w *Warnings) List() []string {
	return append(schemaProblems(w.graph()), unseenFields(w.graph())...)
}

// unseenFields collects the messages of UnseenFields from each place where a graph has expressions.
// A script can have several graphs, of which the job runs one; see join_order.go. The function asks
// all of them, because those that do not run have seen no records, and so add no messages.
func unseenFields(inner *dag.Graph) []string {
	var messages []string
	for _, other := range dag.OtherOrders(inner) {
		messages = append(messages, unseenFields(other)...)
	}
	if inner.InMillis != nil {
		messages = append(messages, unseenFields(inner.InMillis)...)
	}
	for i := range inner.Sources {
		messages = appendUnseen(messages, "sources."+inner.Sources[i].Name+".time.from", inner.Sources[i].Extraction.Scope)
	}
	for i := range inner.Operators {
		o := &inner.Operators[i]
		path := "operators." + o.Name
		if place := inner.Places[o.Name]; place != "" {
			path += " (" + place + ")"
		}
		messages = appendUnseen(messages, path, scopeOf(o.Key), o.Scope)
		messages = appendInSeconds(messages, path, o)
		if o.Sides != nil {
			read := o.Scope.Sides()
			messages = appendUnseen(messages, "operators."+o.Name+" (left)", read[verb.Left])
			messages = appendUnseen(messages, "operators."+o.Name+" (right)", o.Sides[verb.Right].Scope, read[verb.Right])
		}
	}
	for _, s := range inner.Sinks {
		var scopes []*expression.Scope
		for _, in := range s.Inputs {
			scopes = append(scopes, scopeOf(in.Key), in.TopicScope)
		}
		messages = appendUnseen(messages, "sinks."+s.Name, scopes...)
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

// appendUnseen appends one message for each field, also if several of the scopes read it.
func appendUnseen(messages []string, path string, scopes ...*expression.Scope) []string {
	var named []string
	for _, s := range scopes {
		if s == nil {
			continue
		}
		for _, f := range s.UnseenFields() {
			if !slices.Contains(named, f.Name) {
				named = append(named, f.Name)
				messages = append(messages,
					fmt.Sprintf("%s: no record of %d has had the field %s; %s", path, f.Records, f.Name, f.Advice))
			}
		}
	}
	return messages
}
