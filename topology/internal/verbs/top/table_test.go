package top

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/tool/memstate"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

const smallCacheBytes = 1 << 20

type smallTable struct{ verb.Table }

func (smallTable) CacheBytes() int64 { return smallCacheBytes }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// leastText returns a top 1 over a table, in which the texts of the rows decide.
func leastText(t *testing.T) tableOperator {
	in := format.Shape{Format: format.JSON}
	ctx := &verb.Context{
		Groups: 1, Owns: func(record.KeyGroup) bool { return true },
		Table:     func(string) (verb.Table, error) { return smallTable{memstate.NewTable()}, nil },
		Validator: func() *step.Validator { return nil }, Now: time.Now,
		Group: func(*record.Record) record.KeyGroup { return 0 }, Sources: []string{"s"},
		Reject: func(_ *record.Record, cause error) error { return cause },
		Frame:  expression.NewScope(in).Frame(nil),
		Output: row.Schema{Columns: []row.Column{{Name: name, Type: row.Any}}},
	}
	state := &State{Table: true, FinalRows: true, Input: keyed.ValuesOf(&in)}
	r, err := newRanking(ctx, settings{places: places{n: 1}}, state)
	must(t, err)
	built, err := newRetracting(state, r)
	must(t, err)
	o, _ := built.(tableOperator)
	return o
}

func applyChange(t *testing.T, o tableOperator, value []byte) {
	must(t, o.Process(&record.Batch{Records: []record.Record{{Key: []byte("k"), Value: value}}}))
}

func storedRows(t *testing.T, o tableOperator) int {
	rows, err := countRows(o.handler.tree.SelectKey(0, []byte("k"), nil), math.MaxUint64)
	must(t, err)
	return int(rows)
}

func TestDeferredChangesFitIntoASmallCache(t *testing.T) {
	const rows, rowBytes = 2000, 1000
	o := leastText(t)
	for i := range rows {
		applyChange(t, o, change.Append(nil, nil, fmt.Appendf(nil, `"%0*d"`, rowBytes, i)))
	}
	if waiting := (rows - storedRows(t, o)) * rowBytes; waiting == 0 || waiting > smallCacheBytes/4 {
		t.Errorf("%d bytes wait, want some, and at most a quarter of the cache", waiting)
	}

	_, err := o.Barrier(1, new(record.Batch))
	must(t, err)
	if got := storedRows(t, o); got != rows {
		t.Errorf("the checkpoint has %d rows, want %d", got, rows)
	}
}

func TestAFinalRowThatAReleaseHasRejectedOutranksNoOther(t *testing.T) {
	o := leastText(t)
	applyChange(t, o, change.Append(nil, nil, []byte(`"b"`)))
	applyChange(t, o, change.AppendFinal(nil, []byte(`"b"`)))
	applyChange(t, o, change.AppendFinal(nil, []byte(`"a"`)))
	if got := storedRows(t, o); got != 1 {
		t.Errorf("the list has %d rows, want the one that its readers have", got)
	}
}

func TestLongRanksCountTowardsTheLimitOfTies(t *testing.T) {
	p, key := places{n: 1, shared: true, byBytes: true}, make([]byte, maxRowBytes)
	for range maxTiedBytes/len(key) + 1 {
		p.admits(key, []byte("{}"))
	}
	if !p.overflows() {
		t.Errorf("a list may have %d keys of %d bytes", p.rows, len(key))
	}
}
