package avro

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// A value in JSON does not say which branch of an Avro union it belongs to. The encoder ranks the
// branches by how well they suit the value, and takes the first that can encode it. branch.go has the
// cases in which the branch is known.

// Nested unions could try exponentially many branches. Each branch that a union tries after its
// first therefore takes the length of its value from a budget, encoder.retries. The budget is
// minRetryBytes, plus retryFactor times the size of the whole value.
const (
	minRetryBytes = 1 << 20
	retryFactor   = 256
)

var errTooManyRetries = errors.New("too many branches of nested unions were tried")

// preference ranks the branches of a union for a value. The lowest is tried first.
type preference uint8

const (
	best preference = iota
	good
	fair
	poor
	worst
	unfit
)

// shape is what the ranking needs to know about a value.
type shape struct {
	// first is the first byte of the value, and '0' for every number.
	first byte
	// fractional tells that a number has a point or an exponent.
	fractional bool
	// members is the number of members of an object.
	members int
	// padded is such an object if its nulls may belong to another record, and otherwise nil.
	padded []byte
}

// firstOf returns shape.first for a value.
func firstOf(value []byte) byte {
	if logical.IsNumber(value) {
		return '0'
	}
	return value[0]
}

func (e *encoder) shapeOf(value []byte) shape {
	s := shape{first: firstOf(value)}
	switch {
	case s.first == '0':
		s.fractional = bytes.ContainsAny(value, ".eE")
	case s.first != '{':
	case e.lenient.dropsNulls:
		s.padded = value
	default:
		// Encoding a branch reports invalid JSON.
		_ = lazyjson.Members(value, func(_, _ []byte) error { s.members++; return nil })
	}
	return s
}

// preferenceFor ranks the branch n for the value. The first byte of JSON tells its type.
func (s shape) preferenceFor(n *node) preference {
	switch {
	case s.first == '"':
		return preferenceForString(n)
	case s.first == '0':
		return preferenceForNumber(n, s.fractional)
	case s.first == '{':
		return preferenceForObject(n, s.membersFor(n))
	case s.first == 'n' && n.kind == kindNull, s.first == '[' && n.kind == kindArray,
		(s.first == 't' || s.first == 'f') && n.kind == kindBoolean:
		return best
	}
	return unfit
}

// membersFor returns the number of an object's members that count for the branch n.
func (s shape) membersFor(n *node) int {
	members := s.members
	if s.padded != nil {
		_ = lazyjson.Members(s.padded, func(name, _ []byte) error {
			if n.field(string(name)) != nil {
				members++
			}
			return nil
		})
	}
	return members
}

// preferenceForString ranks a branch for a JSON string. Enums and strings come first, so a text is
// written as text even if it could also be parsed as a time or as base64.
func preferenceForString(n *node) preference {
	switch {
	case n.kind == kindEnum:
		return best
	case n.kind == kindString:
		return good
	case n.logical == logicalDuration:
		return unfit
	case n.logical.isTime() || n.logical == logicalUUID:
		return fair
	case n.logical.isDecimal() || n.kind == kindFloat || n.kind == kindDouble:
		return worst
	case n.kind == kindBytes || n.kind == kindFixed:
		return poor
	}
	return unfit
}

// preferenceForNumber puts the types that keep all digits first.
func preferenceForNumber(n *node, fractional bool) preference {
	whole := n.kind == kindInt || n.kind == kindLong
	switch {
	case whole && (fractional || n.logical != logicalNone):
		return worst
	case whole:
		return best
	case n.logical.isDecimal():
		return good
	case n.kind == kindDouble:
		return fair
	case n.kind == kindFloat:
		return poor
	}
	return unfit
}

// preferenceForObject puts the records that need no defaults first.
func preferenceForObject(n *node, members int) preference {
	switch {
	case n.isObject() && len(n.fields) == members:
		return best
	case n.isObject():
		return good
	case n.logical == logicalDuration:
		return fair
	case n.kind == kindMap:
		return poor
	}
	return unfit
}

// optional appends a value of a union that is no choice. Only one branch can take the value, so none
// is ranked.
func (e *encoder) optional(dst []byte, n *node, value []byte, depth int) ([]byte, error) {
	s := shape{first: firstOf(value)}
	i := n.optionalBranch(s.first == 'n')
	if i < 0 || s.preferenceFor(n.branches[i]) == unfit {
		return dst, logical.Mismatch(n.String(), value)
	}

	out, err := e.branch(dst, i, n.branches[i], value, depth)
	if e.retries < 0 {
		return dst, errTooManyRetries
	}
	return out, err
}

// optionalBranch returns the index of the branch for null or for all other values, or -1. n is a union
// that is no choice.
func (n *node) optionalBranch(isNull bool) int {
	for i, b := range n.branches {
		if (b.kind == kindNull) == isNull {
			return i
		}
	}
	return -1
}

// choice is the outcome of the branches that a union has tried.
type choice struct {
	chosen *node
	tried  int
	// closest is the branch whose error lies deepest in the value.
	closest *node
	err     error
}

// union appends the most preferred branch that takes the value. Two named types that take it
// equally well are an error, because they usually mean different events.
func (e *encoder) union(dst []byte, n *node, value []byte, depth int) ([]byte, error) {
	var c choice
	s := e.shapeOf(value)
	for p := best; p < unfit && c.chosen == nil; p++ {
		for i, b := range n.branches {
			// Once a branch has taken the value, only other named types of its kind and rank are
			// tried, to detect an ambiguity.
			if c.chosen != nil && (b.name == "" || b.kind != c.chosen.kind) || s.preferenceFor(b) != p {
				continue
			}
			c.tried++
			if c.tried > 1 {
				e.retries -= len(value)
			}
			out, err := e.branch(dst, i, b, value, depth)
			switch {
			case e.retries < 0:
				return dst, errTooManyRetries
			// The value fits this branch apart from the ambiguity, so it must not go into another.
			case err != nil && isAmbiguous(err):
				return dst, err
			case err != nil:
				c.failed(b, err)
			case c.chosen != nil:
				return dst, &ambiguityError{c.chosen, b}
			default:
				dst, c.chosen = out, b
			}
		}
	}
	return dst, c.result(n, value)
}

// ambiguityError means that a value fits two branches.
type ambiguityError struct{ a, b *node }

func (e *ambiguityError) Error() string {
	return fmt.Sprintf("the value fits both %s and %s, and is no plain copy of a source's field, which would keep "+
		"its branch; %s", e.a.name, e.b.name, namingAdvice(e.a, e.b))
}

func isAmbiguous(err error) bool {
	_, is := errors.AsType[*ambiguityError](err)
	return is
}

// namingAdvice tells how a job chooses between the branches a and b.
func namingAdvice(a, b *node) string {
	return fmt.Sprintf("name the branch: write {%[1]s: VALUE}, or in SQL declare the column as "+
		"ROW<`%[1]s` TYPE, `%[2]s` TYPE> and set one member; for a whole record, set schema.record "+
		"('weir.schema.record' in SQL)", a.label(), b.label())
}

func (e *encoder) branch(dst []byte, index int, n *node, value []byte, depth int) ([]byte, error) {
	if e.retries < 0 {
		return dst, errTooManyRetries
	}
	return e.value(appendInt(dst, index), n, value, depth)
}

// failed notes the error of a branch, if the branch got deeper into the value than all before it.
func (c *choice) failed(branch *node, err error) {
	// The longer the path of the error, the more of the value has fitted. At equal length, an
	// unknown field ranks lower than other errors, since it suggests that another branch was meant.
	closeness := func(err error) int {
		if errors.Is(err, errUnknownField) {
			return 2*pathLength(err) - 1
		}
		return 2 * pathLength(err)
	}
	if c.err == nil || closeness(err) > closeness(c.err) {
		c.closest, c.err = branch, err
	}
}

// result returns nil if a branch has taken the value, and otherwise the most helpful error. The
// error of the closest branch is returned unchanged if no other was tried, or if it lies within a
// nested field. Otherwise the message also says that no branch fits.
func (c *choice) result(union *node, value []byte) error {
	switch {
	case c.chosen != nil:
		return nil
	case c.tried == 0:
		return logical.Mismatch(union.String(), value)
	case c.tried == 1 || pathLength(c.err) > 1:
		return c.err
	}
	return fmt.Errorf("no branch of the union takes the value; as %s: %s", c.closest, c.err.Error())
}
