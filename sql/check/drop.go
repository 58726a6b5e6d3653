package check

import (
	"slices"

	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// viewInputs tracks what each view reads. Flink resolves the names in a view at each use, and Weir
// does so once. A view therefore cannot be used after one of its inputs was dropped.
type viewInputs struct {
	// current has the relations that the current statement has named.
	current []*relation.Relation
	// of has the tables and views that each view names directly.
	of map[*relation.Relation][]*relation.Relation
	// dropped has an entry for each dropped table or view, and for each view that reads one, also
	// through other views. The value is the name that was dropped.
	dropped map[*relation.Relation]string
	// unread has the materialized views that write to no topic and that no INSERT has read so far.
	// Those left at the end of the script get a warning; see materialized.go.
	unread []unreadView
}

func newViewInputs() viewInputs {
	return viewInputs{of: map[*relation.Relation][]*relation.Relation{}, dropped: map[*relation.Relation]string{}}
}

// use notes that a statement names r. It returns r, or nil after an error.
func (v *viewInputs) use(name syntax.Name, r *relation.Relation, report *syntax.Report) *relation.Relation {
	if input := v.dropped[r]; input != "" && r != nil {
		report.Errorf(name.Pos, "%s reads %s, which was dropped or altered; drop the view too, and create it again",
			name.Text, input)
		return nil
	}

	v.current = append(v.current, r)
	return r
}

// dropName checks DROP. Earlier INSERT statements stay in the job.
func dropName(c *checker, s *syntax.Drop) {
	var names []string
	for _, b := range c.visible {
		names = append(names, b.name)
	}
	if s.IfExists && !slices.Contains(names, s.Name.Text) {
		return
	}
	i := c.Find("table", s.Name, names)
	if i < 0 {
		return
	}

	switch r := c.visible[i].relation; {
	case r == nil:
	case s.View && r.Table != nil:
		c.Errorf(s.Name.Pos, "%s is a table; write DROP TABLE", names[i])
	case !s.View && r.Table == nil:
		c.Errorf(s.Name.Pos, "%s is a view; write DROP VIEW", names[i])
	default:
		c.viewInputs.dropped[r] = names[i]
	}
	c.visible = slices.Delete(c.visible, i, i+1)

	// Mark the views that read a dropped relation. One pass also finds those that read it through other
	// views, because c.visible lists each view after its inputs.
	for _, b := range c.visible {
		for _, input := range c.viewInputs.of[b.relation] {
			if name := c.viewInputs.dropped[input]; name != "" {
				c.viewInputs.dropped[b.relation] = name
			}
		}
	}
}
