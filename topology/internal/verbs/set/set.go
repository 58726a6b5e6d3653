// Package set defines the verb set and its option drop. They change, add and remove single fields
// of a JSON value or a row, and keep the rest of it.
package set

import (
	"slices"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/edit"
	"github.com/weirstream/weir/topology/verb"
)

// Verb returns the definition.
func Verb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{Name: "set", Form: verb.Map, Paths: true,
			Doc: "Expressions for the fields to change or add, " +
				"by path, such as `customer.email`. " +
				"The rest of the value stays unchanged. All expressions see the input record. Tombstones pass unchanged."},
		Options: []verb.Property{
			{Name: "drop", Form: verb.Strings, Selects: true, Doc: "Paths of the fields to remove, beside `set` or alone."},
		},
		Roles:   verb.Roles{"set": verb.RoleColumns, "drop": verb.RoleDrops},
		Compile: compile,
	}
}

// compile turns each entry of set and drop into a verb.Edit. The edit of a drop has no value.
func compile(c *verb.Compiler) verb.Compiled {
	set, drop := c.Args.Get("set"), c.Args.Get("drop")
	// own is the option at which errors about the whole operator are reported.
	own := set
	if !set.Given() {
		own = drop
	}
	switch {
	case c.In.Format != format.JSON && c.In.Format != format.Row:
		c.Errorf(own, "the input has %v, which have no fields; expected format: json on the source", &c.In)
		return verb.Compiled{}
	case len(set.Items)+len(drop.Items) == 0:
		c.Errorf(own, "is empty, expected at least one field")
	}
	var edits []verb.Edit
	for _, a := range set.Items {
		if value := c.Expression(a); value != nil {
			edits = appendEdit(c, edits, a, a.Name, value)
		}
	}
	for _, a := range drop.Items {
		edits = appendEdit(c, edits, a, a.Text, nil)
	}
	in := c.In
	if fields, _ := edit.Shape(&in, edits); in.Format == format.Row && len(fields.Columns) == 0 {
		c.Errorf(drop, "removes every field of the row, expected at least one to remain")
	}
	return verb.Compiled{
		Output: &verb.Output{Edits: edits}, Tables: verb.RowByRow,
		Traits: verb.Traits{Results: verb.OneAtMost, Idempotent: true, RejectsCleanly: true, OpaqueValues: true},
		New:    func(ctx *verb.Context) (verb.Operator, error) { return ctx.Each(newEditor(ctx, &in, edits)), nil },
	}
}

// appendEdit appends the edit of the field that text names, or reports an error at a.
func appendEdit(c *verb.Compiler, edits []verb.Edit, a verb.Arg, text string, value verb.Expression) []verb.Edit {
	path, err := edit.ParsePath(text)
	if err == nil {
		err = edit.Check(&c.In, path, edit.NeedsField(verb.Edit{Path: path, Value: value}))
	}
	if err != nil {
		c.Errorf(a, "%v", err)
		return edits
	}
	if i := slices.IndexFunc(edits, func(e verb.Edit) bool { return path.Overlaps(e.Path) }); i >= 0 {
		c.Errorf(a, "%s overlaps %s, which this operator also changes; use a second operator", path, edit.Path(edits[i].Path))
		return edits
	}
	return append(edits, verb.Edit{Path: path, Value: value})
}
