package top

import (
	"testing"

	"github.com/weirstream/weir/internal/tool/memstate"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

func TestTheReadersLackTheTiesThatAReleaseHasCut(t *testing.T) {
	const rows = maxRows + 5
	k, c := &ranking{slots: memstate.NewTable(), list: listing{ends: make([]int, rows)}}, &keyed.Call{Key: []byte("[]")}
	k.byBytes = true

	for _, want := range []int{maxRows, rows} {
		l := listing{ends: make([]int, rows)}
		if err := k.loadSlots(c, &l); err != nil || len(l.ends) != want {
			t.Errorf("the readers have %d rows, want %d; error %v", len(l.ends), want, err)
		}
		if err := k.storeSlots(c); err != nil {
			t.Fatal(err)
		}
	}
}
