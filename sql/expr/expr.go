package expr

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/syntax"
)

// Op tells what an Expr does.
type Op uint8

// The operations.
const (
	// Literal has its value in Name, in the same spelling as in syntax.Expr.Text.
	Literal Op = iota
	// Field reads the field Name of the record's value as Type.
	Field
	// Part reads another part of the record as Type. Name is KEY, VALUE, METADATA or
	// implied.KafkaMetadata. A literal in Args selects a part of the key, by its position (the
	// first is 1) or by its name, or else names the kind of metadata.
	Part
	// Cast converts its argument to Type. Name is CAST, TRY_CAST or a name of package implied.
	Cast
	// Call applies the function Name.
	Call
	// AggregateCall is a call of an aggregate, such as SUM. It occurs only while a query is being
	// checked.
	AggregateCall
)

// Expr is a checked expression over one record, in which all conversions are explicit.
type Expr struct {
	Op   Op
	Name string
	Type types.Type
	Args []*Expr
	Pos  syntax.Pos
	// Text is the canonical text, by which the checker compares and names expressions. Checkpoints
	// store it, and an upgrade compares the texts of keys, so its form must not change.
	Text string

	// Column is the name of the column that the expression is a reference to, if any.
	Column string
	Traits Traits
	// Truncation is set for an integer that comes from AVG or a division, also through the column of
	// a view. Only warnings use it.
	Truncation *Truncation
	// Weight is the length that Text would have if each column of a view were replaced by the
	// expression that computes it. Each such column adds at most MaxInherited. The checker refuses
	// an expression above MaxWeight, because nested views can make it grow exponentially.
	Weight int
}

// Traits are facts about an expression or any of its parts.
type Traits uint8

// The traits.
const (
	// ReadsRecord marks a value that must be computed for each record, and not at compile time.
	ReadsRecord Traits = 1 << iota
	// HasAggregate marks a call of an aggregate, and HasOver a call with OVER.
	HasAggregate
	HasOver
	// ReadsHop marks the bounds of a hopping window or a session, which have no value before GROUP BY.
	ReadsHop
	// HasError marks an expression with an error that has been reported already; see Invalid.
	HasError
	// FromClock marks a value that depends on the wall clock, also through the column of a view.
	FromClock
	// FromRemainder marks a value that is computed from a remainder, also through the column of a view.
	FromRemainder
	// abridged marks an expression whose Text differs from its FullText.
	abridged
)

// Has reports whether e has at least one of the traits in t.
func (e *Expr) Has(t Traits) bool { return e.Traits&t != 0 }

// Constant reports whether the expression has the same value for all records.
func (e *Expr) Constant() bool { return !e.Has(ReadsRecord | HasAggregate) }

// Fits reports whether a column or a parameter of the type t takes e without a CAST.
//
// An integer that is computed from a remainder fits any integer type. In Flink, id % 10 has the
// type of its divisor, INT, so scripts insert it into an INT column. Weir gives it the wider type
// of the operands, and stored keys depend on that. The conversion to t checks the range.
func (e *Expr) Fits(t types.Type) bool {
	return types.Insertable(e.Type, t) || e.Has(FromRemainder) && e.Type.IsInteger() && t.IsInteger()
}

// New returns an expression with its canonical text and its traits. It checks no types.
func New(op Op, name string, t types.Type, args ...*Expr) *Expr {
	e := &Expr{Op: op, Name: name, Type: t, Args: args}
	texts := make([]string, len(args))
	for i, arg := range args {
		texts[i] = arg.Text
		e.Traits |= arg.Traits
		e.Weight += arg.Weight - len(arg.Text)
	}

	switch {
	case IsClock(e): // it differs from one record to the next
		e.Traits = ReadsRecord | FromClock
	case op == Field, op == Part:
		e.Traits = ReadsRecord
	case e.Calls("secretEnv", "secretFile"): // a pipeline may be compiled without its secrets
		e.Traits = ReadsRecord
	case e.Calls(UserCall): // it runs for each record, even with constant arguments
		e.Traits |= ReadsRecord
	case op == AggregateCall:
		e.Traits |= HasAggregate
	case e.Calls("%"):
		e.Traits |= FromRemainder
	}

	// Text leaves out the position in the script that a call of a user's function may have as its
	// third argument (see Site), spells an implied conversion as the explicit one, and has no rule for
	// NaN. FullText has all three.
	if Site(e) != "" {
		e.Traits |= abridged
		texts = texts[:2]
	}
	if explicit := implied.Explicit(name); explicit != name && (op == Cast || op == Call || op == Part) {
		e.Traits |= abridged
		name = explicit
	}
	e.Truncation = inheritedTruncation(e)
	e.Text = e.print(name, texts)
	if e.Calls(implied.NaNAsNull) {
		e.Traits |= abridged
		e.Text = texts[0]
	}
	e.Weight += len(e.Text)
	return e
}

// Invalid returns the expression that stands for an error which has been reported.
func Invalid() *Expr { return &Expr{Traits: HasError} }

// Null returns the literal NULL.
func Null() *Expr { return New(Literal, "NULL", types.Of(types.Null)) }

// StringLiteral returns a literal of type STRING.
func StringLiteral(text string) *Expr { return New(Literal, text, types.Of(types.String)) }

// IntLiteral returns a literal of type BIGINT.
func IntLiteral[T int | int64](n T) *Expr {
	return New(Literal, fmt.Sprint(n), types.Of(types.BigInt))
}

// Stored returns the expression with which a later step reads the result of e, after an earlier
// step has put it into the record. op, name and args tell where: (Field, "total") is a field, and
// (Part, "KEY", 1) the first element of the key. The result inherits the type, the weight and the
// Truncation of e, and its traits FromClock and FromRemainder.
func Stored(e *Expr, op Op, name string, args ...*Expr) *Expr {
	switch {
	case e.Has(HasError):
		return e
	case e.Type.Kind == types.Null:
		return Null()
	}
	read := New(op, name, e.Type, args...)
	read.Weight += min(e.Weight, MaxInherited)
	read.Traits |= e.Traits & (FromClock | FromRemainder)
	read.Truncation = e.Truncation
	return read
}

// CastTo returns e as a value of another type.
func CastTo(e *Expr, to types.Type) *Expr {
	if types.Same(e.Type, to) {
		return e
	}
	converted := New(Cast, "CAST", to, e)
	converted.Pos = e.Pos
	return converted
}

const (
	// MaxWeight limits Expr.Weight.
	MaxWeight = 1 << 20
	// MaxInherited limits what earlier steps add to Expr.Weight. The stored meaning of a column quotes
	// those steps and can double with each, but the compiler replaces a long one by its digest.
	MaxInherited = 64 << 10
)

// Weighing returns a copy of e whose Weight is the length of its text plus weight. It is for a
// column that a step such as a top-N or UNNEST passes on as a part of a whole row. The stored
// meaning of that column quotes the whole row, whose weight the caller passes.
func Weighing(e *Expr, weight int) *Expr {
	heavy := *e
	heavy.Weight = min(len(e.Text)+weight, MaxWeight+1)
	return &heavy
}

// SameText reports whether two expressions have the same canonical text.
func SameText(a, b *Expr) bool { return a.Text == b.Text }

// ShortHash returns 12 hexadecimal digits that can stand for text in the name of a field.
func ShortHash(text string) string {
	digest := sha256.Sum256([]byte(text))
	return fmt.Sprintf("%x", digest[:6])
}

// KeyParts returns values in the form of a key: without duplicates and constants, and sorted by
// their texts. The key thus stays the same if the script lists the values in another order.
func KeyParts(values []*Expr) []*Expr {
	sorted := slices.SortedFunc(slices.Values(values), func(a, b *Expr) int { return strings.Compare(a.Text, b.Text) })
	return slices.DeleteFunc(slices.CompactFunc(sorted, SameText), (*Expr).Constant)
}

// FirstItem returns an expression that reads the given field as an array, and takes the first
// element. It is for a value that is stored as an array of one element.
func FirstItem(field *Expr) *Expr {
	return New(Call, "ITEM", field.Type, New(Field, field.Name, types.ArrayOf(field.Type)), IntLiteral(1))
}

// NamedAs returns a copy of field that has the Text of other. FullText, from which the job is
// compiled, still reads field. That lets the way of reading a column change while the names and the
// order of stored aggregates and keys, which follow from Text, stay the same.
func NamedAs(field, other *Expr) *Expr {
	named := *field
	named.Text = other.Text
	named.Traits |= abridged
	return &named
}
