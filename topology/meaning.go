package topology

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/edit"
	"github.com/weirstream/weir/topology/row"
)

// State by key goes on under the same key alone. A key expression may stay as it is and yield other keys, where an operator before it makes something else of a
// name. So each stream knows what operators have made of which names, in the words of the sources.
//
// The printers of this file are frozen: checkpoints store their results, and instances of different
// releases compare them. They search the source text, so they also find names in string literals.
// To learn what an expression reads, use scalar.Expr.Columns instead.

// meaning is what a name stands for in a stream.
func meaning(in *format.Shape, name string) string {
	if made, ok := in.Made[name]; ok {
		return made
	}
	if whole := in.Made[wholeValue]; whole != "" && in.Format == format.JSON && !expression.Attribute(name) {
		return name + " of " + whole
	}
	return name
}

// allOfValue finds a value of which not only one member is taken.
var allOfValue = regexp.MustCompile(`\bvalue\b\s*([^.\[?\s]|\?[^.]|$)`)

// asDecimal marks a meaning that involves decimals. The string "1.50" and the decimal 1.50 are
// different keys, so a key must not become a decimal unnoticed.
const asDecimal = " as decimal"

// meaningOf is what an expression over a stream stands for.
func meaningOf(in *format.Shape, p *expression.Program) string {
	m := inSourceTerms(in, p) + edit.Describe(in.Made, p.Paths()...)
	if p.UsesDecimals() && !strings.Contains(m, asDecimal) {
		m += asDecimal
	}
	return m
}

// inSourceTerms is an expression with the meanings of the names that operators have made.
func inSourceTerms(in *format.Shape, p *expression.Program) string {
	names := p.Names()
	rows := in.Format == format.Row && slices.Contains(names, wholeValue)
	if isName(p.Source()) && !rows {
		return meaning(in, p.Source())
	}
	var made []string
	if rows {
		whole := allOfValue.MatchString(p.Source())
		for _, c := range in.Fields.Columns {
			switch {
			case whole: // all columns are the key
				made = append(made, c.Name+" = "+meaning(in, c.Name))
			case strings.Contains(p.Source(), c.Name): // value.id is the column id
				names = append(names, c.Name)
			}
		}
	}
	for _, name := range names {
		if m := meaning(in, name); m != name {
			made = append(made, name+" = "+m)
		}
	}
	if len(made) == 0 {
		return p.Source()
	}
	slices.Sort(made)
	return p.Source() + " where " + strings.Join(slices.Compact(made), ", ")
}

// rekeyed notes what the key is from now on.
func rekeyed(in *format.Shape, key *KeyChange) {
	made := maps.Clone(in.Made)
	if made == nil {
		made = map[string]string{}
	}
	made["key"] = meaningOf(in, key.program)
	in.Made = made
}

// makes notes what the operator has made of the names behind it.
func (o *OperatorNode) makes(made map[string]string) {
	if made == nil {
		made = map[string]string{}
	}
	key := meaning(&o.In, "key")
	for _, name := range []string{"key", o.Out.Key.Name} {
		if _, column := made[name]; !column && name != "" && name != key {
			made[name] = key
		}
	}
	o.Out.Made = made
}

// forgetKey removes what is known of the key of the results, if the verb may change it.
func (o *OperatorNode) forgetKey() {
	if o.compiled.KeyMeans == "" {
		return
	}
	if o.Out.Fields.Index(o.Out.Key.Name) < 0 && o.Out.Key.Name != wholeValue {
		delete(o.Out.Made, o.Out.Key.Name)
	}
	o.Out.By, o.Out.Key, o.Out.Made[recordKey] = nil, row.Column{}, o.compiled.KeyMeans
}

// orElse is between the meanings of a name where records come on several ways.
const orElse = " or "

// either is what names stand for where records come from two streams.
func either(a, b *format.Shape) map[string]string {
	made := map[string]string{}
	for _, one := range []*format.Shape{a, b} {
		for name := range one.Made {
			both := []string{meaning(a, name), meaning(b, name)}
			slices.Sort(both)
			made[name] = strings.Join(slices.Compact(both), orElse)
		}
	}
	return made
}

// keyPhrase names a key, and what it stands for where that is something else.
func keyPhrase(key, means string) string {
	if means == "" || means == key {
		return key
	}
	return fmt.Sprintf("%s (%s)", key, means)
}
