package encode

import (
	"bytes"
	"fmt"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/report/failing"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/eval/rowlayout"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// The options not_null and key_not_null make a null in some fields of a sink a record error. The
// check is a part of the sink's first encoding step, and not a step of its own. So it changes neither
// the stored plan nor the state, and a job can gain or lose it at any restart.

// NotNull describes those options for one input of a sink.
type NotNull struct {
	// Fields are in the value, and KeyMembers in the key, which is a JSON object.
	Fields, KeyMembers []string
	// columns has the index of each of Fields in schema.
	columns []int
	schema  row.Schema
}

// CompileNotNull returns nil if the section of a sink has neither option.
func CompileNotNull(
	sink verb.Arg, in format.Shape, errorf func(a verb.Arg, format string, args ...any),
) *NotNull {
	fields, members := schemas.Get(sink, "not_null"), schemas.Get(sink, "key_not_null")
	n := &NotNull{Fields: textsOf(fields), KeyMembers: textsOf(members), schema: in.Fields}
	if n.Fields == nil && n.KeyMembers == nil {
		return nil
	}
	if in.Format != format.Row {
		errorf(sink, "not_null and key_not_null need a stream with fixed fields; put a map with named fields before the sink")
		return nil
	}

	var all []string
	for _, c := range in.Fields.Columns {
		all = append(all, c.Name)
	}
	for _, name := range n.Fields {
		i := in.Fields.Index(name)
		if i < 0 {
			errorf(fields, "the stream has no field %q%s", name, args.OneOf(name, all))
		}
		n.columns = append(n.columns, i)
	}
	return n
}

// textsOf returns the values of an option that takes one text or a list.
func textsOf(a verb.Arg) (texts []string) {
	if a.Text != "" {
		texts = []string{a.Text}
	}
	for _, item := range a.Items {
		texts = append(texts, item.Text)
	}
	return texts
}

// NullMember returns the first of names whose member in a JSON object is null, or "". Any other text
// has no members.
func NullMember(object []byte, names []string) string {
	if len(names) == 0 || !bytes.Contains(object, []byte("null")) {
		return ""
	}
	found := make([][]byte, len(names))
	if lazyjson.Fields(object, names, found) != nil {
		return ""
	}
	for i, value := range found {
		if string(value) == "null" {
			return names[i]
		}
	}
	return ""
}

// NullCheck is the step.Func of one subtask that checks a record, and then passes it to Next.
type NullCheck struct {
	*NotNull
	Next step.Func
	// Failing holds the error of a row until the checkpoint, so that the next record of its key can
	// cancel it. It is nil if the records do not replace each other.
	Failing *failing.Rows
	// GroupOf returns the key group of a record.
	GroupOf func(*record.Record) record.KeyGroup
	// Backfills is true if an edit may delete rows that the job has written without the check.
	Backfills bool
}

// Apply implements step.Func.
func (c *NullCheck) Apply(b *record.Batch, r *record.Record) (keep bool, err error) {
	c.Replace(r)
	member := NullMember(r.Key, c.KeyMembers)
	switch {
	// No row has been written under this key, so there is nothing to delete.
	case member != "" && r.Value == nil && (r.Source >= 0 || !c.Backfills):
		return false, nil
	case r.Value == nil, len(r.Value) < c.schema.FixedSize(): // Next reports a corrupt row
		return c.Next.Apply(b, r)
	case member != "":
		return false, c.refuse(r, member+" of the key")
	}

	for n, i := range c.columns {
		if rowlayout.IsNull(r.Value, i) {
			return false, c.refuse(r, c.Fields[n])
		}
	}
	return c.Next.Apply(b, r)
}

func (c *NullCheck) refuse(r *record.Record, column string) error {
	c.Failing.Begin(c.GroupOf(r), failing.ID{Key: r.Key})
	return fmt.Errorf("the column %s is NOT NULL, and gets null; give it a value, as with COALESCE, or in SQL "+
		"SET 'table.exec.sink.not-null-enforcer' to 'DROP' to leave such rows out, or to 'IGNORE' to write them", column)
}

// Encoder implements fuse.Checked.
func (c *NullCheck) Encoder() step.Func { return c.Next }

// Required implements fuse.Checked.
func (c *NullCheck) Required() []int { return c.columns }

// TakesKey implements fuse.Checked.
func (c *NullCheck) TakesKey(key []byte) bool { return NullMember(key, c.KeyMembers) == "" }

// HoldsErrors implements fuse.Checked.
func (c *NullCheck) HoldsErrors() bool { return c.Failing != nil && c.Failing.Len() > 0 }

// Replace implements fuse.Checked.
func (c *NullCheck) Replace(r *record.Record) { c.Failing.Retract(r, failing.ID{Key: r.Key}) }
