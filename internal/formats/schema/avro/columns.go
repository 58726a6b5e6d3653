package avro

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// The usual JSON of a union is that of its value alone. A table learns the branch by declaring the
// union as a ROW with members that are named after branches. For ["long", On{}, Note{note}]:
//
//	ROW<`long` BIGINT, Note ROW<note STRING>>     {"long":5}, or {"Note":{"note":"hot"}}
//	ROW<`On` BOOLEAN, Note BOOLEAN, note STRING>  {"On":false,"Note":true,"note":"hot"}
//
// A BOOLEAN that is named after a record is called a mark. The fields of that record then stay where
// they usually are. This file binds the types of a reader to such columns, and decodes the bound
// unions. branch.go encodes them. Throughout, want is the part of the columns that a type stands for,
// or nil.

// rowMember is the member of a ROW that stands for a branch. It is zero for a branch without one.
type rowMember struct {
	name   string
	isMark bool
}

func isMark(branch *node, want *schema.Type) bool {
	return branch.isObject() && want.Kind == schema.Bool
}

// As implements schema.Adaptable. The columns have no effect on an encoder, which takes each form.
func (m *message) As(v schema.View) schema.Message { return newMessage(m.root, m.selected, v) }

// binding is a type with its column.
type binding struct {
	typ  *node
	want *schema.Type
}

// binder caches the results of bind, because many branches may share a type.
type binder map[binding]*node

// root binds the type of a whole payload. The columns are the fields of each of its records.
func (b binder) root(n *node, columns *schema.Type) *node {
	if n.kind != kindUnion || columns == nil {
		return b.bind(n, columns)
	}
	return b.union(n, columns, nil)
}

// bind returns a copy of n that has the members of want for its unions, or n itself if there are none.
func (b binder) bind(n *node, want *schema.Type) *node {
	if want == nil || want.Fields == nil && want.Element == nil {
		return n
	}
	key := binding{n, want}
	switch {
	case b[key] != nil:
	case n.kind == kindUnion:
		b[key] = b.union(n, want, n.membersIn(want))
	case n.isObject():
		b[key] = b.record(n, want)
	case n.element != nil && b.bind(n.element, want.Element) != n.element:
		bound := *n
		bound.isBound, bound.element = true, b.bind(n.element, want.Element)
		b[key] = &bound
	default:
		b[key] = n
	}
	return b[key]
}

func (b binder) record(n *node, want *schema.Type) *node {
	bound := *n
	bound.isBound, bound.fields = true, slices.Clone(n.fields)
	for i, f := range n.fields {
		if typ := b.bind(f.typ, want.Field(f.name)); typ != f.typ {
			bound.fields[i] = new(*f)
			bound.fields[i].typ = typ
		}
	}
	if slices.Equal(bound.fields, n.fields) {
		return n
	}
	return &bound
}

func (b binder) union(n *node, want *schema.Type, members []rowMember) *node {
	bound := *n
	bound.isBound, bound.members, bound.branches = true, members, slices.Clone(n.branches)
	for i, branch := range n.branches {
		inner := want
		if members != nil && members[i].name != "" && !members[i].isMark {
			inner = want.Field(members[i].name)
		}
		bound.branches[i] = b.bind(branch, inner)
	}
	if members == nil && slices.Equal(bound.branches, n.branches) {
		return n
	}
	return &bound
}

// membersIn returns the member of want for each branch of n, or nil if want names no branch.
func (n *node) membersIn(want *schema.Type) []rowMember {
	if !n.isNamedBy(want) {
		return nil
	}
	members := make([]rowMember, len(n.branches))
	for _, f := range want.Fields {
		if i := n.branchOfMember(f.Name); i >= 0 {
			members[i] = rowMember{f.Name, isMark(n.branches[i], f.Type)}
		}
	}
	return members
}

// rowStep compiles a value other than null that reader, a union with members, shows as a ROW.
func (p *planner) rowStep(writer, reader *node) *step {
	if s := p.steps[pair{writer, reader}]; s != nil {
		return s
	}
	s := &step{writer: writer, form: formRow, lead: "{"}
	p.steps[pair{writer, reader}] = s
	p.work += len(reader.branches)

	branch := decodedAs(writer, reader)
	var own rowMember
	for i, m := range reader.members {
		if reader.branches[i] == branch {
			own = m
		}
		if m.isMark {
			s.lead += quote(m.name) + ":" + strconv.FormatBool(reader.branches[i] == branch) + ","
		}
	}
	if own.name != "" && !own.isMark {
		s.lead += quote(own.name) + ":"
	}
	if own.name != "" || writer.isObject() {
		s.element = p.step(writer, branch)
	}
	return s
}

// row appends the value of a rowStep. After its marks, the object has the member for the branch, or
// the fields of a record. The value of any other branch is left out, as a field without a column is.
func (d *decoder) row(dst []byte, s *step, depth int) []byte {
	dst = append(dst, s.lead...)
	start := len(dst)
	switch {
	case s.element == nil:
		d.skip(s.writer, depth)
		return logical.CloseWith(dst, '}')
	case dst[start-1] == ':':
		return append(d.value(dst, s.element, depth+1), '}')
	}
	dst = d.value(dst, s.element, depth)
	if d.err != nil {
		return dst
	}
	// Remove the braces of the record.
	return logical.CloseWith(slices.Delete(dst[:len(dst)-1], start, start+1), '}')
}

// rowType returns the type of a branch, whose own type is t, in a union that has the member m for it.
func rowType(branch *node, m rowMember, t *schema.Type) *schema.Type {
	row := &schema.Type{Kind: schema.Record}
	switch {
	case m.isMark:
		row.Fields = append([]schema.Field{{Name: m.name, Type: &schema.Type{Kind: schema.Bool}}}, t.Fields...)
	case m.name != "":
		row.Fields = []schema.Field{{Name: m.name, Type: t}}
	case branch.isObject():
		row.Fields = t.Fields
	}
	return row
}

// neededMarks returns the names of the marks for all records of the union n, if two of them can give
// the same row without. Otherwise it returns nil.
func (n *node) neededMarks() (names []string) {
	// This bounds the pairs to compare. So many records are taken to be alike.
	const maxCompared = 64
	records := slices.DeleteFunc(slices.Clone(n.branches), func(b *node) bool { return b.kind == kindNull })
	if slices.ContainsFunc(records, func(b *node) bool { return !b.isObject() }) {
		return nil
	}
	isNeeded := len(records) > maxCompared
	for i := 0; i < len(records) && !isNeeded; i++ {
		a := records[i]
		isNeeded = slices.ContainsFunc(records[:i], func(b *node) bool { return a.mayLack(b) && b.mayLack(a) })
	}
	if !isNeeded {
		return nil
	}

	for _, b := range records {
		for _, name := range []string{b.label(), b.name} {
			if i := n.branchOfMember(name); i >= 0 && n.branches[i] == b {
				names = append(names, name)
				break
			}
		}
	}
	return names
}

// mayLack reports whether each field that the record n has, and that other lacks, may be null.
func (n *node) mayLack(other *node) bool {
	return !slices.ContainsFunc(n.fields, func(f *field) bool { return other.field(f.name) == nil && !f.typ.nullable() })
}

// BranchMember is a member of a ROW that is named after a branch.
type BranchMember struct {
	// Union is the path of the ROW, with dots between its names. Lists and maps add no name.
	Union, Name string
	IsMark      bool
}

// BranchMembers returns those members in the columns of m, which may be of any format.
func BranchMembers(m schema.Message) (all []BranchMember) {
	own, isAvro := m.(*message)
	if !isAvro {
		return nil
	}

	type place struct {
		path string
		typ  *node
	}
	seen := map[place]bool{}
	var add func(path string, n *node)
	add = func(path string, n *node) {
		if n == nil || !n.isBound || seen[place{path, n}] {
			return
		}
		seen[place{path, n}] = true
		add(path, n.element)
		for _, f := range n.fields {
			add(join(path, f.name), f.typ)
		}
		for i, b := range n.branches {
			inner := path
			if n.members != nil && n.members[i].name != "" {
				all = append(all, BranchMember{path, n.members[i].name, n.members[i].isMark})
				if !n.members[i].isMark {
					inner = join(path, n.members[i].name)
				}
			}
			add(inner, b)
		}
	}
	add("", own.bound)
	return all
}
