package lower

import (
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A sink with format: csv converts each value to JSON, and writes the listed fields as one line.
// With the columns id and city, {"city":"Oslo","id":7} becomes 7,Oslo. A tombstone stays a
// tombstone.

// encodeCSV adds the step that turns the values of a sink's input into CSV rows, which are strings.
func (p *planner) encodeCSV(name string, k *dag.SinkNode, from format.Shape, s *stream) *stream {
	build := func(ctx dag.OperatorContext) (verb.Operator, error) {
		toJSON, err := format.NewEncoder(from, format.JSON)
		return step.NewEach(csvEncoder(toJSON, csvtext.NewEncoder(*k.CSV)), ctx.Reject), err
	}
	suffix := stepname.Encode
	// If the keys have a format with a schema, such as Avro, the step that encodes them follows and
	// has the usual suffix. This step then needs another one.
	if k.Encoding.HasSchema() {
		suffix = ".csv"
	}
	does := "write " + from.Format.String() + " as " + k.CSV.String() + " (" + strings.Join(k.CSV.Columns, ", ") + ")"
	s = p.append(s, physical.Step{Name: name + suffix, Role: dag.RoleEncode, Does: does, New: build})
	s.shape, s.made = format.Shape{Format: format.String}, true
	return s
}

// csvEncoder returns the function of that step. toJSON is nil for JSON values.
func csvEncoder(toJSON *format.Encoder, toCSV *csvtext.Encoder) verb.Func {
	return func(b *record.Batch, r *record.Record) (keep bool, err error) {
		value := r.Value
		if value == nil {
			return true, nil
		}
		if toJSON != nil {
			if value, err = toJSON.Encode(value); err != nil {
				return false, err
			}
		}
		if value, err = toCSV.Encode(value); err != nil {
			return false, err
		}
		r.Value = format.Copy(b, value)
		return true, nil
	}
}
