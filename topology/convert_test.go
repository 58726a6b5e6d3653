package topology

import (
	"encoding/binary"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/topology/internal/compile/migrate/convert"
	"github.com/weirstream/weir/topology/verb"
)

// distinctConverter converts the state of an unchanged aggregate from 8 key groups.
func distinctConverter(t *testing.T, groups int) *Converter {
	b := compile(t, linear(nil, OperatorSpec{
		Key:  "key",
		Args: spectest.With(spectest.Aggregate("users", "count_distinct(user)"), "ttl", "1h", "ttl_time", "processing"),
	})).Blueprint()
	return NewConverter(&Compare(b, b, func(string) bool { return false })[0], 8, groups, time.Time{}, time.Time{})
}

// TestEachKeyGroupGetsAClock expects the clock of the group that had its keys, or the earliest if
// its keys were in several.
func TestEachKeyGroupGetsAClock(t *testing.T) {
	for _, groups := range []int{3, 4, 8, 12, 16, 24} {
		c, times := distinctConverter(t, groups), map[record.KeyGroup][]uint64{}
		add := func(e verb.Entry) error {
			times[e.Group] = append(times[e.Group], binary.BigEndian.Uint64(e.Value), binary.BigEndian.Uint64(e.Value[8:]))
			return nil
		}
		value := make([]byte, 16)
		for g := range record.KeyGroup(8) {
			binary.BigEndian.PutUint64(value, uint64(100+g))
			binary.BigEndian.PutUint64(value[8:], uint64(50-g))
			if err := c.Convert(verb.Entry{Table: "clock", Group: g, Value: value}, add); err != nil {
				t.Fatal(err)
			}
		}
		if err := c.Finish(add); err != nil {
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
	}
}

func TestEntriesFollowTheirRecords(t *testing.T) {
	key := []byte("k")
	for _, groups := range []int{3, 8, 12, 128} {
		for table, stored := range map[string][]byte{
			"values": key, "distinct.users": verb.AppendKey(nil, key, []byte("ann")),
		} {
			var got []record.KeyGroup
			err := distinctConverter(t, groups).Convert(verb.Entry{Table: table, Group: record.GroupOf(key, 8), Key: stored},
				func(e verb.Entry) error { got = append(got, e.Group); return nil })
			if want := record.GroupOf(key, groups); err != nil || !slices.Equal(got, []record.KeyGroup{want}) {
				t.Errorf("%s, %d key groups: got %v, %v, want %d", table, groups, got, err, want)
			}
		}
	}
}

func TestEntriesWithoutAKeyGroupAreRefused(t *testing.T) {
	key := []byte("k")
	group := record.GroupOf(key, 8)
	for _, e := range []verb.Entry{
		{Table: "distinct.users", Group: group},
		{Table: "values", Group: (group + 1) % 8, Key: key},
		{Table: "clock", Group: group, Key: key},
		{Table: "undeclared", Group: group, Key: key},
	} {
		err := distinctConverter(t, 4).Convert(e, func(verb.Entry) error { return errors.New("emitted") })
		if !errors.As(err, new(convert.RegroupError)) {
			t.Errorf("%+v: %v", e, err)
		}
	}
}

// sizedState doubles its values when Size changes, if it has Migrates.
type sizedState struct {
	onceState
	Size     int
	Migrates bool
}

func (s *sizedState) Compare(stored verb.State) (c verb.Comparison) {
	if stored.(*sizedState).Size != s.Size {
		c.Fields = []verb.FieldChange{{Field: "size", Fate: verb.Migrated, Reason: "it has changed"}}
	}
	if s.Migrates {
		c.Migrate = func(_, _ time.Time) verb.Migration {
			return verb.Migration{
				Value: func(e verb.Entry) ([]byte, bool, error) { return slices.Repeat(e.Value, 2), true, nil },
			}
		}
	}
	return c
}

func TestAVerbMigratesItsState(t *testing.T) {
	blueprint := func(s sizedState) *Blueprint {
		v := once(func(c *verb.Compiled) { c.State = &s })
		v.NewState = func() verb.State { return new(sizedState) }
		return graphWith(t, v, onceSpec("key")).Blueprint()
	}
	to := func(s sizedState) Transition {
		return Compare(blueprint(sizedState{Size: 1}), blueprint(s), func(string) bool { return false })[0]
	}
	if got := to(sizedState{Size: 2}); !got.Empty || len(got.Losses()) != 1 {
		t.Errorf("a migrated field without a migration: %+v", got)
	}
	got, value := to(sizedState{Size: 2, Migrates: true}), ""
	err := NewConverter(&got, 8, 8, time.Time{}, time.Time{}).Convert(verb.Entry{Table: "seen", Value: []byte("a")},
		func(e verb.Entry) error { value = string(e.Value); return nil })
	if !Rewrites(&got) || got.Changes[0].Fate != verb.Migrated || err != nil || value != "aa" {
		t.Errorf("%+v gives %q, %v", got, value, err)
	}
}
