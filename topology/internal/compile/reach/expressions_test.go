package reach

import (
	"testing"
	"time"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

func TestTheBoundOfAddedMonthsCoversEarlierTimes(t *testing.T) {
	ts := expr.New(expr.Field, "ts", types.Of(types.Timestamp))
	later := expr.New(expr.Call, "+", ts.Type, ts, expr.New(expr.Literal, "1", types.Of(types.Months)))
	at := func(month time.Month, day, hour int) int64 {
		return time.Date(2026, month, day, hour, 0, 0, 0, time.UTC).UnixMilli()
	}

	for bound, want := range map[int64]int64{at(1, 20, 1): at(2, 20, 1), at(1, 31, 1): at(3, 1, 0) - 1} {
		b := bounds{"ts": row.OfInt(bound)}
		if got := b.of(later).Int(); got != want {
			t.Errorf("up to %v, the bound is %v", time.UnixMilli(bound).UTC(), time.UnixMilli(got).UTC())
		}
	}
}
