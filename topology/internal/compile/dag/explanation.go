package dag

import (
	"fmt"
	"strings"
)

// These types are the sections "streams" and "rules" of weir plan. Packages rewrite, shortcut and
// check fill them. A stream prints as:
//
//	total = aggregate(total.key): stream by shop, no event time
//	  row: n int
//
// A rule is an optimization that the compiler applies to the pipeline.

// Explanation describes the streams of a graph, and what the rules did. It is neither stored nor
// compared between instances, so its wording may change.
type Explanation struct {
	Streams []ExplainedStream `json:"streams"`
	Rules   []Note            `json:"rules"`
	// RulesOff is true with optimizer.rules: false.
	RulesOff bool `json:"rules_off,omitempty"`
	// MergingSteps counts the steps that may have a buffer in which they merge changes. Only
	// topology.Graph.Explain sets it.
	MergingSteps int `json:"-"`
}

// ExplainedStream describes the results of one step.
type ExplainedStream struct {
	Name    string            `json:"name"`
	Op      string            `json:"op"`
	From    []string          `json:"from,omitempty"`
	Format  string            `json:"format"`
	Columns []ExplainedColumn `json:"columns,omitempty"`
	Key     string            `json:"key"`
	Timed   bool              `json:"event_time"`
	Ordered bool              `json:"ordered"`
	Table   bool              `json:"table"`
}

// ExplainedColumn describes a column of rows or a declared member of JSON values. Origin tells
// where the column comes from, as STEP.COLUMN.
type ExplainedColumn struct {
	Name   string `json:"name"`
	Type   string `json:"type"`
	Origin string `json:"origin"`
}

// Note tells what a rule did to one step.
type Note struct {
	Rule string `json:"rule"`
	Node string `json:"node"`
	Did  string `json:"did"`
	// RulesOut names the edits after which the step cannot keep its state, if there are any.
	RulesOut string `json:"rules_out,omitempty"`
}

// String returns the note in one line.
func (n Note) String() string {
	text := n.Rule + ": " + n.Node + " " + n.Did
	if n.RulesOut != "" {
		text += "; " + n.RulesOut + " then needs --drop-state for " + n.Node
	}
	return text
}

// Text returns the explanation for a terminal.
func (e Explanation) Text() string {
	var b strings.Builder
	b.WriteString("streams\n")
	for _, s := range e.Streams {
		fmt.Fprintf(&b, "  %s = %s(%s): %s\n    %s\n", s.Name, s.Op, strings.Join(s.From, ", "), s.properties(), s.values())
	}
	b.WriteString("\nrules\n")
	for _, n := range e.Rules {
		fmt.Fprintf(&b, "  %s\n", n)
	}
	if e.RulesOff {
		b.WriteString("  turned off by optimizer.rules\n")
	} else if len(e.Rules) == 0 {
		b.WriteString("  none applies\n")
	}
	return b.String()
}

// properties returns a text such as "stream by shop, no event time".
func (s *ExplainedStream) properties() string {
	kind, order := "stream", "no event time"
	if s.Table {
		kind = "table"
	}
	if s.Ordered {
		order = "in event-time order"
	} else if s.Timed {
		order = "unordered"
	}
	return kind + " by " + s.Key + ", " + order
}

// values returns the format and the columns, as in "row: n int". A column that comes from elsewhere
// has its Origin in parentheses.
func (s *ExplainedStream) values() string {
	text, separator := s.Format, ": "
	for _, c := range s.Columns {
		text, separator = text+separator+c.Name+" "+c.Type, ", "
		if c.Origin != s.Name+"."+c.Name {
			text += " (" + c.Origin + ")"
		}
	}
	return text
}
