package topology

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/connect/encode"
)

// NotNull tells which nulls no record of an output topic may have.
type NotNull struct {
	// Sink is one that writes the topic.
	Sink string
	// Fields are members of the value, and KeyMembers are members of the key.
	Fields, KeyMembers []string
	// Replaces is true if a null is no error when the next record of its key replaces it in time.
	Replaces bool
}

// NotNullOf returns the nulls that all sinks of a topic refuse.
func NotNullOf(g *Graph, topic string) (rule NotNull) {
	inner := g.inner()
	for i := range inner.Sinks {
		k := &inner.Sinks[i]
		if !k.Writes(topic) {
			continue
		}
		for _, in := range k.Inputs {
			if in.NotNull == nil {
				return NotNull{}
			}
			if rule.Sink == "" {
				rule = NotNull{Sink: k.Name, Fields: in.NotNull.Fields, KeyMembers: in.NotNull.KeyMembers}
			}
			rule.Fields = commonNames(rule.Fields, in.NotNull.Fields)
			rule.KeyMembers = commonNames(rule.KeyMembers, in.NotNull.KeyMembers)
			rule.Replaces = rule.Replaces || in.Replaces
		}
	}
	return rule
}

func commonNames(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(name string) bool { return !slices.Contains(b, name) })
}

// Violation returns the column that is null in a record against the rule, or "". It finds none in a
// tombstone, or in a key or a value that is no JSON.
func (n *NotNull) Violation(key, value []byte) string {
	if value == nil {
		return ""
	}
	if member := encode.NullMember(key, n.KeyMembers); member != "" {
		return member
	}
	return encode.NullMember(value, n.Fields)
}
