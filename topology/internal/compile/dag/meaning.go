package dag

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/edit"
)

// The meaning of an expression is its text with the definitions of the names that it reads. Behind
// map: {shop: lower(store)}, the key shop means "lower(store)", and the key [shop, day] means
// "[shop, day] where shop = lower(store)".
//
// An edit of that map changes the keys, although the key expression stays the same. Stored state
// is valid only for the same keys, so checkpoints store the meaning of each key.
//
// The wording of these texts must never change: checkpoints store them, and instances of different
// releases compare them. Equal meanings prove equal keys. If two meanings differ, package
// provenance decides whether the keys do. The functions here search the source text, so they also
// find names in string literals. To learn what an expression reads, use scalar.Expr.Columns
// instead.

// Meaning returns what a field or the key of a stream stands for. The map in.Made has that text for
// the names that operators have computed. If an operator has computed a whole JSON value, its field
// id means "id of" that value. Any other name means itself.
func Meaning(in *format.Shape, name string) string {
	if made, ok := in.Made[name]; ok {
		return made
	}
	// An attribute, such as offset, belongs to the Kafka record and is no field of that value.
	if whole := in.Made[WholeValue]; whole != "" && in.Format == format.JSON && !expression.Attribute(name) {
		return name + " of " + whole
	}
	return name
}

// AllOfValue matches a use of value as a whole, as opposed to one of its members. It matches
// string(value), but not value.id, value?.id or value["id"].
var AllOfValue = regexp.MustCompile(`\bvalue\b\s*([^.\[?\s]|\?[^.]|$)`)

// AsDecimal marks a meaning that involves decimals. The string "1.50" and the decimal 1.50 are
// different keys, so a key must not become a decimal unnoticed.
const AsDecimal = " as decimal"

// MeaningOf returns the meaning of the expression p over a stream of the given shape. It includes
// what verbs such as set have done to the fields that p reads. It leaves out the guards of p: the
// conditions that a row must meet for an error of p to count (see excused.go).
func MeaningOf(in *format.Shape, p *expression.Program) string {
	p = p.Unguarded()
	m := inSourceTerms(in, p) + edit.Describe(in.Made, p.Paths()...)
	if p.UsesDecimals() && !strings.Contains(m, AsDecimal) {
		m += AsDecimal
	}
	return m
}

// inSourceTerms returns the text of p with the definitions of the computed names that it reads. An
// expression that is a single name is replaced by its definition.
func inSourceTerms(in *format.Shape, p *expression.Program) string {
	names := p.Names()
	// rows is true if p reads a row through the name value. Names does not list those columns.
	rows := in.Format == format.Row && slices.Contains(names, WholeValue)
	if IsName(p.Source()) && !rows {
		return Meaning(in, p.Source())
	}
	var made []string
	if rows {
		whole := AllOfValue.MatchString(p.Source())
		for _, c := range in.Fields.Columns {
			switch {
			case whole: // all columns are the key
				made = append(made, c.Name+" = "+Meaning(in, c.Name))
			case strings.Contains(p.Source(), c.Name): // value.id is the column id
				names = append(names, c.Name)
			}
		}
	}
	for _, name := range names {
		if m := Meaning(in, name); m != name {
			made = append(made, name+" = "+m)
		}
	}
	return Where(p.Source(), made)
}

// Where returns the meaning of an expression, given entries such as "total = a + b" for its names.
func Where(source string, made []string) string {
	if len(made) == 0 {
		return source
	}
	slices.Sort(made)
	return source + " where " + strings.Join(slices.Compact(made), ", ")
}

// OrElse separates the meanings of a name whose records come from several paths.
const OrElse = " or "

// Either returns the meaning of each computed name in the union of two streams. A name that means x
// in one and y in the other means "x or y".
func Either(a, b *format.Shape) map[string]string {
	made := map[string]string{}
	for _, one := range []*format.Shape{a, b} {
		for name := range one.Made {
			both := []string{Meaning(a, name), Meaning(b, name)}
			slices.Sort(both)
			made[name] = strings.Join(slices.Compact(both), OrElse)
		}
	}
	return made
}

// KeyPhrase returns a key with its meaning, as in "shop (lower(store))". It omits a meaning that is
// empty or equal to the key.
func KeyPhrase(key, means string) string {
	if means == "" || means == key {
		return key
	}
	return fmt.Sprintf("%s (%s)", key, means)
}

// IsName reports whether an expression is a single name.
func IsName(source string) bool {
	for i, r := range source {
		letter := r == '_' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z'
		if !letter && (i == 0 || r < '0' || r > '9') {
			return false
		}
	}
	return source != ""
}

// CutKeyType splits a key with a declared type, such as "shop as int", into the name and the type.
// It returns any other key whole, with an empty type. "NAME as NAME" is not a valid expression, so
// no ordinary key is split by mistake.
func CutKeyType(source string) (key, typeName string) {
	words := strings.Fields(source)
	if len(words) == 3 && IsName(words[0]) && words[1] == "as" && IsName(words[2]) {
		return words[0], words[2]
	}
	return source, ""
}

// WholeValue is the name under which expressions read the entire value of a record. In a list of
// needed names, it stands for all columns.
const WholeValue = "value"

// MaxTextBytes limits a stored text that quotes those of its inputs. Such a text can double with each
// operator, as with map: {a: a + b, b: a - b}.
const MaxTextBytes = 1 << 20

// DigestPrefix begins a text that Bounded has replaced. It contains the word value, so that the
// lost text counts as reading the whole value.
const DigestPrefix = " value with the digest "

// Bounded returns text, or its digest if it is longer than MaxTextBytes. Different
// texts stay different.
func Bounded(text string) string {
	if len(text) <= MaxTextBytes {
		return text
	}
	return DigestPrefix + digest.Of([]byte(text))
}

// AmongMeanings reports whether each alternative in some is also in all, as with "a" and "a or b".
// It cannot tell the separator OrElse from the boolean operator "or" in an expression, and splits
// at both.
func AmongMeanings(some, all string) bool {
	alternatives := strings.Split(all, OrElse)
	lacks := func(means string) bool { return !slices.Contains(alternatives, means) }
	return !slices.ContainsFunc(strings.Split(some, OrElse), lacks)
}

var anyOfValue = regexp.MustCompile(`\bvalue\b`)

// ReadsValue reports whether a meaning may depend on a whole value, as "string(value)" does. With
// orPart, a member such as "value.id" counts too.
func ReadsValue(means string, orPart bool) bool {
	return AllOfValue.MatchString(means) || orPart && anyOfValue.MatchString(means)
}

// Mentions reports whether a meaning may derive from one of the expressions. A digest may hide any
// of them.
func Mentions(means string, expressions []string) bool {
	return slices.ContainsFunc(expressions, func(source string) bool {
		return strings.Contains(means, source) || strings.Contains(means, DigestPrefix)
	})
}
