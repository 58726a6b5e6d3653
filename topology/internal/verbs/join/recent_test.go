package join

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
)

// recentTable is a table with one lookup key, and the memory of its changes.
type recentTable struct {
	*recentChanges
	rows map[string]string
	// elapsed is the time of both clocks.
	elapsed time.Duration
	notices notice.Registry
}

// newRecentTable returns a table at the time 100 ms.
func newRecentTable(eachChange bool, rows map[string]string) *recentTable {
	t := &recentTable{rows: rows, elapsed: 100 * time.Millisecond}
	t.recentChanges = &recentChanges{
		clock: func() time.Duration { return t.elapsed }, notices: t.notices.Of("lookup"), eachChange: eachChange,
		now: func() time.Time { return time.Unix(0, 0).Add(t.elapsed) }, byKey: map[string]keyChanges{},
	}
	return t
}

func valueOf(text string) []byte { return append([]byte(nil), text...) }

// recordAt returns a record with a timestamp such as "10". It is dated unless a question mark follows.
func recordAt(text string) *record.Record {
	digits, doubtful := strings.CutSuffix(text, "?")
	at, err := strconv.ParseInt(digits, 10, 64)
	if err != nil {
		panic(err)
	}
	return &record.Record{Timestamp: at, Dated: !doubtful}
}

// set changes a row, or deletes it for an empty value.
func (t *recentTable) set(key, value string, r *record.Record) {
	t.add(nil, half{Key: []byte(key), Value: valueOf(t.rows[key])}, valueOf(value), r)
	t.rows[key] = value
}

// apply makes changes such as "a=2@10 a=@12".
func (t *recentTable) apply(changes string) {
	for change := range strings.FieldsSeq(changes) {
		key, rest, _ := strings.Cut(change, "=")
		value, timestamp, _ := strings.Cut(rest, "@")
		t.set(key, value, recordAt(timestamp))
	}
}

func (t *recentTable) find(at int64) string {
	return t.findFor(&record.Record{Timestamp: at, Dated: true})
}

// findFor returns the rows that a record finds if it matches all of them.
func (t *recentTable) findFor(r *record.Record) string {
	var found []string
	_ = t.pastOf(nil, r).scan(
		func(row half) (more bool, err error) {
			found = append(found, fmt.Sprintf("%s=%s", row.Key, row.Value))
			return true, nil
		},
		func() bool { return len(found) > 0 },
		func(f func(half) (bool, error)) error {
			for key, value := range t.rows {
				if value != "" {
					_, _ = f(half{Key: []byte(key), Value: []byte(value)})
				}
			}
			return nil
		})
	slices.Sort(found)
	return strings.Join(found, " ")
}

// The table begins with a=1, and the record has the timestamp 10.
func TestWhatARecordFindsAfterRecentChanges(t *testing.T) {
	for _, c := range []struct{ what, changes, want, wantInView string }{
		{"an earlier update", "a=2@9", "a=2", "a=2"},
		{"a later update", "a=2@9 a=3@41 a=4@42", "a=2", "a=4"},
		{"an update in a tie", "a=2@10", "a=2", "a=2"},
		{"an earlier update that arrives last", "a=2@41 a=3@9", "a=3", "a=3"},
		{"an earlier deletion", "a=@9", "", ""},
		{"a later deletion", "a=@41", "a=1", "a=1"},
		{"a deletion in a tie", "a=@10", "a=1", "a=1"},
		{"a later update and deletion", "a=2@41 a=@42", "a=1", "a=2"},
		{"a later deletion and return", "a=@41 a=2@42", "a=1", "a=2"},
		{"a later insert", "b=1@41", "a=1 b=1", "a=1 b=1"},
		{"a later insert and update", "b=1@41 b=2@42", "a=1 b=1", "a=1 b=2"},
		{"a later insert and deletion", "b=1@41 b=@42", "a=1 b=1", "a=1 b=1"},
		{"a replacement by deletion", "b=1@41 a=@10", "a=1", "a=1"},
		{"a replacement by update", "b=1@41 a=2@42", "a=1", "a=2 b=1"},
		{"a replacement in place", "b=1@5 a=@41 b=2@42", "a=1 b=1", "a=1 b=1"},
		{"a return in a tie", "a=@10 a=2@10 a=@42", "a=2", "a=2"},
		{"an update after a return in a tie", "a=@10 a=2@10 a=3@10 a=@10", "a=3", "a=3"},
		{"a return after a deletion in a tie", "a=@10 a=2@41 a=@42", "a=2", "a=2"},
		{"the return of another row in a tie", "b=1@5 b=@10 a=@10 a=2@10", "a=2", "a=2"},
		{"an update after a deletion in a tie", "b=1@5 b=@10 a=2@10", "a=1 b=1", "a=1 b=1"},
	} {
		for eachChange, want := range map[bool]string{true: c.want, false: c.wantInView} {
			table := newRecentTable(eachChange, map[string]string{"a": "1"})
			table.apply(c.changes)
			if got := table.find(10); got != want {
				t.Errorf("%s, with each change %v: the record finds %q, want %q", c.what, eachChange, got, want)
			}
			table.elapsed += recentPeriod + 1
			table.find(10)
			if len(table.byKey) > 0 || table.deletions.bytes+table.others.bytes > 0 {
				t.Errorf("%s: changes are left after their period", c.what)
			}
		}
	}
}

func TestARecordFindsTheRowsOfItsTime(t *testing.T) {
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		table := newRecentTable(true, map[string]string{})
		var states []string
		for at := range int64(20) {
			value := fmt.Sprint(at)
			if random.IntN(3) == 0 {
				value = ""
			}
			table.set(fmt.Sprint(random.IntN(3)), value, &record.Record{Timestamp: 30 * at, Dated: true})
			states = append(states, table.find(30*at+1))
		}

		for at, state := range states {
			keys := map[byte]bool{}
			for row := range strings.FieldsSeq(state) {
				keys[row[0]] = true
			}
			found := strings.Fields(table.find(int64(30*at + 1)))
			existed := slices.DeleteFunc(found, func(row string) bool { return !keys[row[0]] })
			if got := strings.Join(existed, " "); got != state {
				t.Fatalf("seed %d: after change %d, a record finds %q, want %q", seed, at, got, state)
			}
		}
	}
}

// The job's clock shows 100 ms. A question mark follows a timestamp that the fetches do not confirm.
func TestDoubtfulTimestampsGiveTheCurrentRow(t *testing.T) {
	for _, c := range []struct{ what, changes, record, want string }{
		{"an update within the margin", "a=2@30", "10", "a=2"},
		{"an update after the margin", "a=2@31", "10", "a=1"},
		{"updates on both sides of the margin", "a=2@30 a=3@31", "10", "a=2"},
		{"an insert within the margin, and a replaced row", "b=1@30 a=2@31", "10", "a=1 b=1"},
		{"a deletion within the margin, and a later return", "a=@11 a=2@31", "10", "a=1"},
		{"a deletion and a return within the margin", "a=@11 a=2@30", "10", "a=2"},
		{"a doubtful record", "a=2@50", "10?", "a=2"},
		{"a doubtful update", "a=2@50?", "10", "a=2"},
		{"a doubtful update after a certain one", "a=2@50 a=3@60?", "10", "a=1"},
		{"a doubtful update before a certain one", "a=2@50? a=3@60", "10", "a=2"},
		{"an earlier doubtful update that arrives last", "a=2@50 a=3@5?", "10", "a=3"},
		{"a doubtful update beside a certain one", "b=1@5 b=2@50? a=2@60", "10", "a=1 b=2"},
		{"a doubtful deletion", "a=@50?", "10?", "a=1"},
		{"a deletion from the near future", "a=@1100?", "10", "a=1"},
		{"a deletion from the far future", "a=@1101?", "10", ""},
		{"a record from the future too", "a=@5000?", "4990?", "a=1"},
		{"a deletion within reach", "a=@50", "-29950?", "a=1"},
		{"a deletion out of reach", "a=@50", "-29951?", ""},
	} {
		table := newRecentTable(true, map[string]string{"a": "1"})
		table.apply(c.changes)
		if got := table.findFor(recordAt(c.record)); got != c.want {
			t.Errorf("%s: the record finds %q, want %q", c.what, got, c.want)
		}
	}
}

func TestDeletionsBeyondALimitAreCounted(t *testing.T) {
	for _, c := range []struct{ rows, size, forgotten int }{{10, recentBytes / 4, 7}, {recentPerKey + 5, 1, 5}} {
		table := newRecentTable(true, nil)
		for range c.rows {
			table.add(nil, half{Value: make([]byte, c.size)}, nil, &record.Record{})
		}
		table.elapsed += recentPeriod + 1
		table.of(nil)
		if got := table.notices.Read(); len(got) != 1 || got[0].Count != int64(c.forgotten) {
			t.Errorf("%+v gives the notices %+v", c, got)
		}
	}
}

func TestAFloodOfUpdatesIsBoundedAndDisplacesNoDeletion(t *testing.T) {
	table := newRecentTable(true, map[string]string{"a": "1"})
	table.apply("a=@11")
	wide := make([]byte, recentBytes/4)
	for key := range byte(10) {
		table.add([]byte{key}, half{Value: wide}, wide, &record.Record{Dated: true})
	}
	if got := table.find(10); got != "a=1" || len(table.byKey) != 1+3 || len(table.notices.Read()) > 0 {
		t.Errorf("the record finds %q, %d keys are remembered, and the notices are %v",
			got, len(table.byKey), table.notices.Read())
	}
}
