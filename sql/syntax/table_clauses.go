package syntax

import (
	"cmp"
	"slices"
	"strings"
)

// The ways in which LIKE treats a feature of the other table.
const (
	Including   = "INCLUDING"
	Excluding   = "EXCLUDING"
	Overwriting = "OVERWRITING"
)

// Like is the clause LIKE of CREATE TABLE.
type Like struct {
	Table Name
	// modes has Including, Excluding or Overwriting for each listed feature, and for ALL.
	modes map[string]string
}

// Mode returns Including, Excluding or Overwriting for a feature such as OPTIONS.
func (l *Like) Mode(feature string) string {
	byDefault := Including
	if feature == "OPTIONS" {
		byDefault = Overwriting
	}
	return cmp.Or(l.modes[feature], l.modes["ALL"], byDefault)
}

// like reads what follows LIKE: a table, and an optional list such as (EXCLUDING ALL INCLUDING
// OPTIONS). OVERWRITING applies only to some features.
func (p *parser) like() *Like {
	l := &Like{Table: p.tableName(), modes: map[string]string{}}
	if !p.accept("(") {
		return l
	}

	for !p.done() && !p.is(")") {
		features := []string{"GENERATED", "METADATA", "OPTIONS", "WATERMARKS"}
		mode := p.oneOf(Including, Excluding, Overwriting)
		if mode != Overwriting {
			features = append(features, "ALL", "CONSTRAINTS", "DISTRIBUTION", "PARTITIONS")
		}

		if l.modes[p.peek(0).key] != "" {
			p.fail(p.pos(), "%s is in the list twice; remove one", p.peek(0).key)
		}
		l.modes[p.oneOf(features...)] = mode
		p.accept(",")
	}
	p.expect(")")
	return l
}

// oneOf consumes and returns the next word, which must be among words.
func (p *parser) oneOf(words ...string) string {
	if !slices.Contains(words, p.peek(0).key) {
		p.expected("one of " + strings.Join(words, ", "))
	}
	return p.next().key
}

// distribution reads DISTRIBUTED [BY [HASH | RANGE] (columns)] [INTO n BUCKETS], if it comes next.
// Weir ignores the clause with a warning, so only its presence is noted. The clause may stand before
// or after PARTITIONED BY, but only once, so a second call reads nothing if the first has found it.
func (p *parser) distribution(t *CreateTable) {
	if t.Distributed || !p.accept("DISTRIBUTED") {
		return
	}
	t.Distributed = true

	if !p.is("INTO") {
		p.expect("BY")
		p.accept("HASH", "RANGE")
		if p.names() == nil {
			p.expected("(")
		}
	}
	if p.accept("INTO") {
		if p.peek(0).kind != numberToken {
			p.expected("a number")
		}
		p.next()
		p.expect("BUCKETS")
	}
}
