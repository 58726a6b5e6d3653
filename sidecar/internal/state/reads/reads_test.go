package reads

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/view"
	"github.com/weirstream/weir/statestore"
)

const counting = `sources: {in: {topic: in, format: raw}}
operators:
  count: {from: in, key: key, aggregate: {n: count()}}
  last: {from: in, key: key, aggregate: {v: last(value)}}
sinks: {a: {from: count, topic: a}, b: {from: last, topic: b}}
`

// count stores a checkpoint in which the key a has one more record.
func (j *job) count() *checkpoint.Ref {
	j.add("in", "a", "x", 0)
	return j.prepare()
}

// shows requires that key a has the count n, in checkpoint n.
func (j *job) shows(n int) {
	j.t.Helper()
	text, err := j.reader.Lookup(j.t.Context(), "count", "a")
	if got := string(text); err != nil || !strings.HasPrefix(got, fmt.Sprintf(`{"checkpoint":%d,`, n)) ||
		!strings.HasSuffix(got, fmt.Sprintf(`{"n":%d}}`, n)) {
		j.t.Fatalf("got %s, %v, want checkpoint and count %d", got, err, n)
	}
}

func (j *job) refuses(reason admin.StateReason, says, operator string, keys ...string) {
	j.t.Helper()
	text, err := j.reader.LookupKeys(j.t.Context(), operator, keys)
	if refusal := (*admin.StateError)(nil); !errors.As(err, &refusal) || refusal.Reason != reason ||
		!strings.Contains(refusal.Text, says) {
		j.t.Fatalf("got %.100s, %v, want %s with %q", text, err, reason, says)
	}
}

// following reports whether the reader has a follower, and therefore a cache.
func (j *job) following() bool {
	j.reader.mu.Lock()
	defer j.reader.mu.Unlock()
	return j.reader.mu.following
}

func TestReadsFollowCommitsAndNeverGoBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJob(t, statestore.FS, counting)
		first, second, third := j.count(), j.count(), j.count()
		if j.following() {
			t.Error("a follower runs before the first read")
		}
		j.refuses(admin.NoCheckpoint, "", "count", "a")
		for _, step := range []struct {
			known *checkpoint.Ref
			pause time.Duration
			want  int
		}{
			{first, time.Millisecond, 1}, {second, time.Millisecond, 2}, {first, time.Second, 2}, {nil, time.Minute, 2},
			{first, 2 * idleAfter, 2},
			{third, 2 * idleAfter, 3},
		} {
			j.announce(step.known)
			time.Sleep(step.pause)
			if j.following() != (step.pause < idleAfter) {
				t.Errorf("after %s without a read, a follower runs: %v", step.pause, j.following())
			}
			j.shows(step.want)
		}
		j.reader.Close()
		j.refuses(admin.Unavailable, "shutting down", "count", "a")
	})
}

func TestACollectedCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJob(t, statestore.FS, counting)
		j.announce(j.count())
		j.refuses(admin.UnknownOperator, "did you mean count?", "cuont", "a") // opens the checkpoint, and none of its files
		second := j.count()
		_, err := j.catalog.Collect(t.Context(),
			checkpoint.Retention{Keep: 1, Committed: second.Checkpoint, Run: j.run}, time.Now())
		must(t, err)
		j.refuses(admin.Unavailable, "retry", "count", "a")
		time.AfterFunc(time.Second, func() { j.announce(second) })
		j.shows(2)
	})
}

func TestReadsStopWhileALaterCheckpointCannotBeOpened(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJob(t, statestore.FS, counting)
		j.announce(j.count())
		j.shows(1)
		lost := j.count()
		must(t, os.Remove(filepath.Join(j.dir, lost.Location)))
		j.announce(lost)
		time.Sleep(maxWait / 2)
		j.shows(1)
		time.Sleep(maxWait)
		j.refuses(admin.Unavailable, lost.Location, "count", "a")
		j.announce(j.count())
		time.Sleep(time.Second)
		j.shows(3)
	})
}

func TestRepliesToSeveralKeys(t *testing.T) {
	j := newJob(t, statestore.FS, counting)
	j.add("in", "\xff\x00/", "x", 0)
	j.add("in", "large", strings.Repeat("x", 100<<10), 0)
	j.announce(j.count())
	text, err := j.reader.LookupKeys(t.Context(), "count", []string{"a", "none", "\xff\x00/", "a"})
	head := fmt.Sprintf(`{"checkpoint":1,"taken":%q,"operator":"count",`, j.last.Created.UTC().Format(time.RFC3339Nano))
	a, binary := head+`"key":"a","value":{"n":1}}`, head+`"key_base64":"/wAv","value":{"n":1}}`
	want := head + `"entries":[` + a + ",null," + binary + "," + a + `],"keyed_by":"key"}`
	if err != nil || string(text) != want {
		t.Errorf("got  %s, %v\nwant %s", text, err, want)
	}
	var absent *admin.NoEntryError
	if _, err := j.reader.Lookup(t.Context(), "count", "none"); !errors.As(err, &absent) || absent.Checkpoint != 1 ||
		!absent.Taken.Equal(j.last.Created) {
		t.Errorf("an absent key: %v, %+v", err, absent)
	}
	j.refuses(admin.TooLarge, "exceeds 8 MiB at keys[", "last", slices.Repeat([]string{"large"}, 100)...)
}

const everyKind = `sources:
  orders: {topic: orders, format: json, fields: {shop: int, cents: int}, time: {disorder: 5s}, on_late: drop}
  payments: {topic: payments, format: json, fields: {shop: int}, time: {disorder: 5s}, on_late: drop}
  shops: {topic: shops, format: json, fields: {shop: int}, table: true}
operators:
  totals: {from: orders, key: shop, aggregate: {n: count()}}
  sliding: {from: orders, key: shop, window: {size: 1m, every: 20s}, aggregate: {n: count()}}
  sessions: {from: orders, key: shop, window: {gap: 30s}, aggregate: {n: count()}}
  best: {from: orders, key: shop, top: {n: 2, by: [cents desc]}}
  unique: {from: orders, key: shop, deduplicate: {within: 30s}}
  paid: {from: orders, key: shop, join: {with: payments, key: shop, type: left, between: [0s, 30s]}}
  parents: {from: shops, key: shop, join: {with: shops}}
  custom: {from: orders, key: shop, process: remember}
sinks:
  a: {from: totals, topic: a}
  b: {from: sliding, topic: b}
  c: {from: sessions, topic: c}
  d: {from: best, topic: d}
  e: {from: unique, topic: e}
  f: {from: paid, topic: f}
  g: {from: parents, topic: g}
  h: {from: custom, topic: h}
`

// TestEveryKindOfState compares lookups with a dump, which restores the state and scans it.
func TestEveryKindOfState(t *testing.T) {
	j := newJob(t, statestore.Pebble, everyKind)
	const shops = 12
	var keys []string
	for shop := range shops + 1 { // the last one has no records
		keys = append(keys, fmt.Sprint(shop))
	}
	for i := range 150 {
		value, at := fmt.Sprintf(`{"shop":%d,"cents":%d}`, i*i/7%shops, i*37%100), time.Duration(i)*time.Second
		j.add([]string{"orders", "orders", "payments"}[i%3], "", value, at)
		j.add("shops", keys[i%shops], value, at)
		if i%25 == 24 && i > 100 {
			j.announce(j.prepare())
		}
	}
	v, err := view.OfCheckpoint(j.last, j.catalog, j.settings.Graph, j.settings.Logger)
	must(t, err)
	var shown []string
	for _, operator := range v.Operators() {
		want := map[string][]string{}
		must(t, v.Dump(t.Context(), operator, filepath.Join(t.TempDir(), "dump"), func(r *view.Row) error {
			want[string(r.Key)] = append(want[string(r.Key)], leaves(t, r.Value)...)
			return nil
		}))
		for i, got := range j.values(operator, keys) {
			if !slices.Equal(leaves(t, got), slices.Sorted(slices.Values(want[keys[i]]))) {
				t.Errorf("%s, key %s: got %s, want %s", operator, keys[i], got, want[keys[i]])
			} else if want[keys[i]] != nil {
				shown = append(shown, operator)
			}
		}
	}
	for _, operator := range []string{
		"totals", "totals.order", "sliding", "sessions", "best", "unique", "paid", "parents", "custom", "shops.rows",
	} {
		if !slices.Contains(shown, operator) {
			t.Errorf("no key of %s has state", operator)
		}
	}
	j.refuses(admin.BadKey, "keys[1]: operator totals is keyed by shop", "totals", "1", "one")
}

// values returns the value of each key, or nil.
func (j *job) values(operator string, keys []string) (values []json.RawMessage) {
	text, err := j.reader.LookupKeys(j.t.Context(), operator, keys)
	var reply struct {
		Entries []struct{ Value json.RawMessage }
	}
	must(j.t, errors.Join(err, json.Unmarshal(text, &reply)))
	for _, e := range reply.Entries {
		values = append(values, e.Value)
	}
	return values
}

// leaves returns the members of a value, with one string for each element of a list, in sorted order.
func leaves(t *testing.T, value []byte) (all []string) {
	var members map[string]json.RawMessage
	if value != nil {
		must(t, json.Unmarshal(value, &members))
	}
	for name, member := range members {
		var list []json.RawMessage
		if json.Unmarshal(member, &list) != nil {
			list = []json.RawMessage{member}
		}
		for _, element := range list {
			all = append(all, name+":"+string(element))
		}
	}
	return slices.Sorted(slices.Values(all))
}
