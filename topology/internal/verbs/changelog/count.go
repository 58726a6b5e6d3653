package changelog

import (
	"encoding/binary"
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A sum of an aggregate would keep each key, and so each version that a row has ever had. This count
// leaves the state when it is zero. It may be negative meanwhile, so the order of the records does not matter.

const countKey, countsTable, countSize = "count_as", "counts", 8

// State describes the state. The table "counts" has a signed number of eight bytes, big endian, for each key.
type State struct {
	// Form is the version of the stored bytes.
	Form int `json:"form"`
}

// Tables implements verb.State.
func (*State) Tables() []verb.TableSpec {
	return []verb.TableSpec{{Name: countsTable, Render: func(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
		if len(e.Value) != countSize {
			return verb.Rendered{}, fmt.Errorf("a count has %d bytes, expected %d", len(e.Value), countSize)
		}
		return verb.Rendered{JSON: fmt.Appendf(nil, `{"count":%d}`, readCount(e.Value))}, nil
	}}}
}

func readCount(stored []byte) int64 {
	return int64(binary.BigEndian.Uint64(stored)) //nolint:gosec // two's complement
}

func compileCount(codes codes, field string) verb.Compiled {
	origin := &verb.Origin{From: []verb.Expression{codes.op}, Means: "the copies of a row"}
	return verb.Compiled{
		Output: &verb.Output{Format: format.Row, Columns: []verb.Column{{Name: field, Type: row.Int, Origin: origin}}},
		State:  &State{Form: 1}, OnlyExpressions: true, MakesTable: true, IgnoresEventTime: true,
		Traits: verb.Traits{Results: verb.RunningRows, RejectsCleanly: true},
		New: func(ctx *verb.Context) (verb.Operator, error) {
			counts, err := ctx.Table(countsTable)
			return ctx.Each(&counter{codeReader: codes.reader(ctx), ctx: ctx, counts: counts}), err
		},
	}
}

// counter replaces each record by the row of its key.
type counter struct {
	*codeReader
	ctx     *verb.Context
	counts  verb.Table
	encoded []byte
}

// Ahead implements step.Ahead.
func (c *counter) Ahead(records []record.Record) int { return c.counts.Warm(records, c.ctx.Group) }

// Apply implements step.Func.
func (c *counter) Apply(b *record.Batch, r *record.Record) (keep bool, err error) {
	weight, err := c.weightOf(r)
	if weight == 0 {
		return false, err
	}
	group := c.ctx.Group(r)
	stored, _, err := c.counts.Upsert(group, r.Key, countSize)
	if err != nil {
		return false, err
	}
	before := readCount(stored)
	count := before + weight
	binary.BigEndian.PutUint64(stored, uint64(count)) //nolint:gosec // two's complement
	if count == 0 {
		err = c.counts.Delete(group, r.Key)
	}
	if count <= 0 {
		r.Value = nil
		return before > 0, err
	}

	c.encoded, err = c.ctx.Output.Append(c.encoded[:0], []row.Value{row.OfInt(count)})
	r.Value = format.Copy(b, c.encoded)
	return true, step.Fatal(err)
}
