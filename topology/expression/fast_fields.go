package expression

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// The instructions of the fast path read fields from slots called registers; see package typed.
// This file fills those registers from the frame's record, which is JSON or a row.

// Behind returns the fast path for a later step that gets the record of the frame first with its
// value unchanged, as a step after a filter does. Both steps then share one scan and their
// registers. Behind must be called before the frame first loads a record.
func (x *fastPath) Behind(b *typed.Builder, first *Frame) any {
	f, isJSON := x.frame, x.Shape().Format == format.JSON
	b.Emit("", func(*typed.Register) typed.Instruction {
		return func() bool {
			f.Load(first.record)
			// While f still watches for JSON fields that it has not seen (unseen.go), it must scan
			// the record too, because only its own scan notes them as seen.
			return len(f.unseen) == 0 || !isJSON || f.scan() == nil
		}
	})
	return &fastPath{frame: f, first: first}
}

// Verbatim returns a register that keeps the text of a JSON member, and avoids parsing it. It
// returns nil unless the whole expression p is the read of one member of type t, and t is Any or Int.
func (x *fastPath) Verbatim(b *typed.Builder, p *Program, t row.Type) *typed.Register {
	if p.code == nil || p.code.Copies == nil || t != row.Any && t != row.Int {
		return nil
	}
	c, l := p.code.Copies, typed.Load{Type: t}
	// Foreign is set for a SQL expression, which can read a member without a declared type as an
	// integer. If a record has something other than an int there, p itself converts the value.
	if p.code.Foreign != nil && c.Type == row.Any && t == row.Int {
		l.Convert = func() (row.Value, error) { return p.Eval(x.frame) }
	}
	// The text cannot be kept if the field is no JSON member, or if its declared type is not t and
	// nothing converts it.
	if !x.frame.hasMember(c.Name()) || c.Type != t && l.Convert == nil {
		return nil
	}
	out := cmp.Or(x.first, x.frame).loadMember(b, "", c.Name(), l)
	out.Lazy = true
	return out
}

// Read implements typed.Input. It loads a member of a JSON record or a column of a row directly,
// and anything else through the general path. It returns nil if the scope has no reader for c.
func (x *fastPath) Read(b *typed.Builder, c scalar.Column) *typed.Register {
	read := x.frame.scope.readers[readerName(c)]
	if read == nil {
		return nil
	}
	if f, field := x.frameOf(c); f != nil {
		fields, t := &f.scope.shape.Fields, lowering{scope: f.scope}.fieldType(field)
		name, l := readerName(c)+t.String(), typed.Load{Index: fields.Index(field), Type: t}
		switch {
		case f.hasMember(field):
			return cmp.Or(x.first, f).loadMember(b, name, field, l)
		case l.Index >= 0 && f.scope.shape.Format == format.Row:
			return f.loadColumn(b, name, l)
		}
	}
	return x.general(b, fmt.Sprintf("%p %s", x, readerName(c)), read)
}

// frameOf returns the frame whose value has the field that c starts with, and the name of that
// field. For left.total in a join, that is the frame of the left side, and the name total. The frame
// is nil if c may be something other than a field, such as an attribute.
func (x *fastPath) frameOf(c scalar.Column) (*Frame, string) {
	f := x.frame
	if c.Kind == scalar.Field && f.sides == nil {
		return f, c.Name()
	}
	m := f.scope.qualified[c.Name()]
	if side := slices.Index(sideNames[:], m.object); side >= 0 && f.sides != nil && !Attribute(m.name) {
		return f.sides[side], m.name
	}
	return nil, ""
}

func (f *Frame) hasMember(name string) bool {
	return f.scope.shape.Format == format.JSON && slices.Contains(f.scope.members, name)
}

// loadColumn returns a register for a column of a row. It is null while the frame has no record.
func (f *Frame) loadColumn(b *typed.Builder, name string, l typed.Load) *typed.Register {
	return b.Load(name, l, f, func(all *typed.Loads) typed.Instruction {
		return func() bool {
			if f.record == nil {
				return all.Nulls()
			}
			return all.Columns(&f.scope.shape.Fields, f.record.Value)
		}
	})
}

// loadMember returns a register for a member of a JSON record, and makes the frame's scan find that
// member. The register is null while the frame has no record.
func (f *Frame) loadMember(b *typed.Builder, name, member string, l typed.Load) *typed.Register {
	l.Index = slices.Index(f.scope.members, member)
	if l.Index < 0 { // only a step that shares this scan reads the member; see Behind
		l.Index = f.AlsoFind([]string{member})[0]
	}
	return b.Load(name, l, f, func(all *typed.Loads) typed.Instruction {
		return func() bool {
			if f.record == nil {
				return all.Nulls()
			}
			return f.scan() == nil && all.Members(f.document, f.spans)
		}
	})
}
