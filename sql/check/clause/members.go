package clause

import (
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A query may write city for address.city, if no column has that name. This file finds the member
// of a ROW that such a name stands for.

// memberPath leads from a column to a member of a ROW, at any depth.
type memberPath struct {
	types.Member
	// parent is nil for the column itself.
	parent *memberPath
	column *relation.Column
}

// String returns the path as SQL, such as c.address.city.
func (p *memberPath) String() string {
	if p.parent == nil {
		return strings.TrimPrefix(p.column.Table+"."+syntax.QuoteName(p.Name), ".")
	}
	return p.parent.String() + "." + syntax.QuoteName(p.Name)
}

func (p *memberPath) read(b *bind.Binder, at syntax.Pos) *expr.Expr {
	if p.parent == nil {
		return b.Place(at, p.column.Reference())
	}
	return b.Member(p.parent.read(b, at), syntax.Name{Pos: at, Text: p.Name})
}

// bareMember resolves a name that no column has to the least nested member of a ROW with that name.
// It returns nil if there is none, and reports an error if several are equally deep.
func bareMember(b *bind.Binder, columns []relation.Column, name syntax.Name) *expr.Expr {
	var level []*memberPath
	for i, c := range columns {
		if c.Read != nil {
			level = append(level, &memberPath{Member: types.Member{Name: c.Name, Type: c.Read.Type}, column: &columns[i]})
		}
	}

	for level != nil {
		var names []string
		level, names = membersOf(level)
		// Each searched member counts toward the weight limit of the script, which bounds the work
		// for a ROW with very many members.
		if !b.Spend(name.Pos, len(level)) {
			return expr.Invalid()
		}

		switch found := syntax.MatchNames(name, names); {
		case len(found) == 1:
			return level[found[0]].read(b, name.Pos)
		case len(found) > 1:
			return b.Fail(name.Pos, "several rows have a field %s; write %s or %s", name.Text, level[found[0]], level[found[1]])
		}
	}
	return nil
}

func membersOf(parents []*memberPath) (members []*memberPath, names []string) {
	for _, p := range parents {
		if p.Type.Kind != types.Struct {
			continue
		}
		for _, m := range p.Type.Members() {
			members = append(members, &memberPath{Member: m, parent: p})
			names = append(names, m.Name)
		}
	}
	return members, names
}
