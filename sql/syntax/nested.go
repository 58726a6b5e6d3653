package syntax

import (
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
)

// maxFields limits the fields of a ROW type.
const maxFields = 1000

// dataType reads any type. ARRAY may also follow its element type, as in INT ARRAY.
func (p *parser) dataType() (t types.Type) {
	p.enter()
	defer p.leave()
	switch {
	case p.accept("ARRAY"):
		p.expect("<")
		t = types.ArrayOf(p.memberType())
		p.expect(">")
	case p.accept("MAP"):
		p.expect("<")
		at := p.pos()
		key := p.memberType()
		if key.IsNested() {
			p.fail(at, "the key of a MAP cannot be an ARRAY, a MAP or a ROW; declare it as STRING")
		}
		if key.Kind == types.Variant {
			p.fail(at, "the key of a MAP cannot be a VARIANT; declare it as STRING")
		}
		p.expect(",")
		t = types.MapOf(key, p.memberType())
		p.expect(">")
	case p.accept("ROW ("):
		t = p.rowType(")")
	case p.accept("ROW"):
		p.expect("<")
		t = p.rowType(">")
	default:
		t = p.scalarType()
	}
	for depth := p.depth; p.accept("ARRAY"); depth++ {
		p.checkDepth(depth)
		t = types.ArrayOf(t)
	}
	return t
}

// memberType reads a type within an ARRAY, a MAP or a ROW. It skips NULL and NOT NULL, because
// every types.Type includes null.
func (p *parser) memberType() types.Type {
	t := p.dataType()
	p.accept("NULL", "NOT NULL")
	return t
}

// rowType reads the names and types of fields, and then the closing token end.
func (p *parser) rowType(end string) types.Type {
	return types.Nest(types.Struct, p.members(end, func(Name) types.Type { return p.memberType() })...)
}

// members reads a list of different names, and then the closing token end. typeOf reads what follows
// a name.
func (p *parser) members(end string, typeOf func(Name) types.Type) []types.Member {
	taken := map[string]bool{}
	fields := commaList(p, func() types.Member {
		name := p.name()
		if taken[name.Text] || len(taken) == maxFields {
			p.fail(name.Pos, "a ROW takes up to %d fields with different names; remove %s", maxFields, name.Text)
		}
		taken[name.Text] = true
		return types.Member{Name: name.Text, Type: typeOf(name)}
	})
	p.expect(end)
	return fields
}

// constructor reads ARRAY[...] or MAP[...].
func (p *parser) constructor() *Expr {
	t := p.next()
	p.expect("[")
	e := p.call(t.pos, t.key, commaList(p, p.expr)...)
	p.expect("]")
	return e
}

// part reads the rest of x.field or x[index], where t is the dot or the bracket and of is x.
// x[index] becomes a call of ITEM.
func (p *parser) part(t token, of *Expr) *Expr {
	if t.key == "." {
		e := p.call(t.pos, "", of)
		e.Kind, e.Name = Member, p.name()
		return e
	}
	e := p.call(t.pos, "ITEM", of, p.expr())
	p.expect("]")
	return e
}

// document reads the arguments of JSON_OBJECT, JSON_ARRAY or JSON_OBJECTAGG. A member of an object
// is [KEY] k VALUE v, or k: v. The first argument of the returned call tells whether nulls are
// written. The elements follow, or the keys and values in turn.
func (p *parser) document(t token) *Expr {
	isObject, args := t.key == "JSON_OBJECT" || t.key == "JSON_OBJECTAGG", []*Expr{nil}
	for more := !p.is(")") && !p.is("NULL ON") && !p.is("ABSENT ON"); more; more = p.accept(",") {
		if isObject {
			if next := p.peek(1).key; next != "VALUE" && next != "::" && next != ":" { // a column may be called key
				p.accept("KEY")
			}
			args = append(args, p.expr())
			if !p.accept(":") {
				p.expect("VALUE")
			}
		}
		args = append(args, p.expr())
	}
	args[0] = p.onNull(t.pos, isObject)
	return p.call(t.pos, t.key, args...)
}

// onNull reads an optional NULL ON NULL or ABSENT ON NULL, and returns whether nulls are written.
func (p *parser) onNull(at Pos, byDefault bool) *Expr {
	nulls := p.accept("NULL ON NULL") || !p.accept("ABSENT ON NULL") && byDefault
	return constant(at, types.Boolean, strings.ToUpper(strconv.FormatBool(nulls)))
}

// fieldsOfRow reads a * after two or more names, such as t.address.*. It returns nil if that is not next.
func (p *parser) fieldsOfRow() *Expr {
	names := 0
	for p.peek(2*names+1).key == "." {
		names++
	}
	if names < 2 || p.peek(2*names).key != "*" {
		return nil
	}

	of := &Expr{Kind: Column, Pos: p.pos(), Table: p.name()}
	p.expect(".")
	of.Name = p.name()
	for range names - 2 {
		of = p.part(p.next(), of)
	}
	p.expect(". *")
	return &Expr{Kind: Star, Pos: of.Pos, Args: []*Expr{of}}
}
