package restore

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
)

// TestEachKeyGroupTakesATimeOver: that of the one where its keys were, or the earliest where they were in several. A key goes where its records go.
func TestEachKeyGroupTakesATimeOver(t *testing.T) {
	for _, groups := range []int{3, 4, 8, 12, 16, 24} {
		o := &takeover{groups: 8, attempt: &attempt{plan: &topology.Plan{Groups: groups}}}
		times := map[record.KeyGroup][]uint64{}
		add := func(e statestore.Entry) error {
			times[e.Group] = append(times[e.Group], binary.BigEndian.Uint64(e.Value), binary.BigEndian.Uint64(e.Value[8:]))
			return nil
		}
		for g := range record.KeyGroup(8) {
			e := statestore.Entry{Table: "clock", Group: g, Value: make([]byte, 16)}
			binary.BigEndian.PutUint64(e.Value, uint64(100+g))
			binary.BigEndian.PutUint64(e.Value[8:], uint64(50-g))
			places, err := o.convert(&e, nil)
			if err != nil {
				t.Fatal(err)
			}
			for _, e.Group = range places {
				_ = add(e)
			}
		}
		if err := o.addTimes(add); err != nil {
			t.Fatal(err)
		}
		for g := range record.KeyGroup(groups) {
			want := []uint64{100, 43}
			if groups%8 == 0 {
				want = []uint64{100 + uint64(g%8), 50 - uint64(g%8)}
			}
			if !slices.Equal(times[g], want) || len(times) != groups {
				t.Errorf("%d key groups: number %d has the times %d, want %d", groups, g, times[g], want)
			}
		}
		places, err := o.convert(&statestore.Entry{Table: "values", Group: 1, Key: []byte("k")}, nil)
		if want := record.GroupOf([]byte("k"), groups); groups != 8 && (err != nil || len(places) != 1 || places[0] != want) {
			t.Errorf("%d key groups: a key goes to %v, %v, want %d", groups, places, err, want)
		}
	}
}

// TestADamagedKeyGoesNowhere: its error would be lost where its entry began a file.
func TestADamagedKeyGoesNowhere(t *testing.T) {
	o := &takeover{groups: 8, attempt: &attempt{plan: &topology.Plan{Groups: 4}}}
	if places, err := o.convert(&statestore.Entry{Table: "distinct.users", Group: 1}, nil); err == nil || len(places) > 0 {
		t.Errorf("an entry without the key of a record goes to %v, %v", places, err)
	}
}
