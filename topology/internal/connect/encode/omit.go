package encode

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// Omission is the step that removes the fields in the sink's option omit from the rows of one
// input.
type Omission struct {
	// names has the omitted fields. from and to describe the rows with and without them.
	names    []string
	from, to format.Shape
	// kept has the indexes of the written columns.
	kept []int
}

// CompileOmission returns nil if omit has no fields. It reports errors through errorf.
func CompileOmission(omit verb.Arg, in format.Shape, errorf func(format string, args ...any)) *Omission {
	o := &Omission{names: textsOf(omit), from: in, to: in}
	if o.names == nil {
		return nil
	}
	if in.Format != format.Row {
		errorf("the stream has no fixed fields; put a map with named fields before the sink")
		return nil
	}
	o.to.Fields = row.Schema{}
	var all []string
	for i, c := range in.Fields.Columns {
		all = append(all, c.Name)
		if !slices.Contains(o.names, c.Name) {
			o.kept, o.to.Fields.Columns = append(o.kept, i), append(o.to.Fields.Columns, c)
		}
	}
	for _, name := range o.names {
		if !slices.Contains(all, name) {
			errorf("the stream has no field %q%s", name, args.OneOf(name, all))
		}
	}
	if o.kept == nil {
		errorf("no field is left for the value; keep at least one")
	}
	return o
}

// Written returns the shape of the values that a sink writes for the input in. o may be nil.
func (o *Omission) Written(in format.Shape) format.Shape {
	if o == nil {
		return in
	}
	return o.to
}

// Does describes the step. Instances compare the text.
func (o *Omission) Does() string { return "omit " + strings.Join(o.names, ", ") }

// New returns the function of one subtask.
func (o *Omission) New() verb.Func {
	values, buf := make([]row.Value, len(o.kept)), []byte(nil)
	return func(b *record.Batch, r *record.Record) (keep bool, err error) {
		if r.Value == nil {
			return true, nil
		}
		for n, i := range o.kept {
			if values[n], err = o.from.Fields.Get(r.Value, i); err != nil {
				return false, err
			}
		}
		if buf, err = o.to.Fields.Append(buf[:0], values); err != nil {
			return false, err
		}
		r.Value = format.Copy(b, buf)
		return true, nil
	}
}
