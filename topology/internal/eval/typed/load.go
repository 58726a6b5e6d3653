package typed

import (
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/internal/eval/decimal"
	"github.com/weirstream/weir/topology/internal/eval/digits"
	"github.com/weirstream/weir/topology/row"
)

// Expressions read the fields of a record from registers. An instruction for each field would be
// slow, so one instruction fills the registers of all fields that a Block (a list of instructions)
// reads. This file collects those fields, and loads them from a JSON object whose members have been
// located.

// Load copies one field of a record into a register.
type Load struct {
	// Index selects the field: among the spans that Members gets, or among the columns of a row.
	Index int
	Type  row.Type
	// Convert may be set if Type is Int. It computes the value if the JSON member is neither null
	// nor a plain int.
	Convert func() (row.Value, error)
	out     *Register
}

// Loads are the fields that one instruction reads.
type Loads []Load

// Load returns the register of a field. Calls with the same name share a register, unless the name
// is empty. source is any comparable value that identifies the record which has the field. A block
// reads all its fields of one source with one instruction. Load calls build for that instruction at
// the first field, and adds the later fields to the Loads that build was given.
func (b *Builder) Load(name string, l Load, source any, build func(*Loads) Instruction) *Register {
	if r := b.known[name]; r != nil && name != "" {
		return r
	}
	if b.loads == nil {
		b.loads = map[any]*Loads{}
	}
	if b.loads[source] == nil {
		b.loads[source] = new(Loads)
		b.block = append(b.block, build(b.loads[source]))
	}
	l.out = &Register{Type: l.Type}
	*b.loads[source] = append(*b.loads[source], l)
	return b.remember(name, l.out)
}

// Nulls sets all the fields to null, for an expression that is evaluated without a record. It returns
// true, so that an instruction can return its result.
func (ls Loads) Nulls() bool {
	for _, l := range ls {
		l.out.Value, l.out.JSON = row.Value{}, nil
	}
	return true
}

// Members loads the members of a valid document, and reports whether each has its type. The cases
// handle a number of a few digits and a plain string directly, and decode handles the rest. If
// Register.Lazy is set, the reader accepts a number as text, so its digits are not parsed.
func (ls Loads) Members(document []byte, spans []lazyjson.Span) bool {
	for i := range ls {
		l := &ls[i]
		at, out := &spans[l.Index], l.out
		raw := document[at.Start:at.End:len(document)]
		out.JSON = raw
		switch isInt := at.Form == lazyjson.Digits && len(raw) <= digits.MaxKnown; {
		case isInt && out.Lazy:
			out.Value = row.OfDecimal(raw)
		case isInt && (l.Type == row.Int || l.Type == row.Any):
			out.Value = row.OfInt(digits.Known(document, int(at.Start), int(at.End)))
		case isInt && l.Type == row.Decimal:
			out.Value = row.OfDecimal(raw)
			out.small, out.hasSmall = decimal.SmallInt(digits.Known(document, int(at.Start), int(at.End)))
		case at.Form == lazyjson.PlainString && (l.Type == row.String || l.Type == row.Any):
			out.Value = row.OfText(raw[1 : len(raw)-1])
		case !l.decode(document, *at):
			return false
		}
	}
	return true
}

// decode loads a member of any form, and reports whether it fits l.Type. Members has put its text
// into l.out.JSON.
func (l *Load) decode(document []byte, at lazyjson.Span) (ok bool) {
	out := l.out
	out.hasSmall = false
	if l.Convert != nil {
		out.Value, ok = row.View(out.JSON, row.Int)
		out.JSON = nil
		return ok || out.Set(l.Convert())
	}
	if out.Lazy && l.Type == row.Any {
		out.Value, ok = row.Verbatim(out.JSON)
	}
	return ok || out.Decode(document, at, l.Type)
}
