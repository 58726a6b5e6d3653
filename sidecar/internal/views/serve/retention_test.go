package serve

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/contracts/viewdef"
)

// keepADay makes the column pad the time of a row.
func keepADay(o *Options) {
	o.Views[0].Retention = viewdef.Retention{Period: 24 * time.Hour, Columns: []string{"pad"}}
}

func rowAt(id string, hours int) row {
	return row{ID: id, Pad: time.Now().UTC().Add(time.Duration(hours) * time.Hour).Format(time.DateTime)}
}

func TestOldWindowsLeaveAView(t *testing.T) {
	j := newSnapshotJob(t)
	a, b, c, future := rowAt("a", -50), rowAt("b", -30), rowAt("c", -10), rowAt("f", 1000)
	timeless := row{ID: "z", N: 1}
	in := j.start(keepADay)
	wantRows(t, in.reach(j.commit(append(history(), rowAt("o", -60), a, b)...)).Rows, a, b, timeless)
	j.awaitSnapshot("")
	client := newClient(t, "")
	client.connect(in)
	client.reach(j.last)

	wantRows(t, in.reach(j.commit(c, rowAt("l", -40))).Rows, b, c, timeless)
	wantRows(t, client.reach(j.last), b, c, timeless)
	client.wantResets("start")

	last := j.commit(future)
	wantRows(t, in.reach(last).Rows, c, future, timeless)
	wantRows(t, j.start(keepADay).reach(last).Rows, c, future, timeless)
	if got := j.start().reach(last).Rows; len(got) != 7 {
		t.Errorf("without the retention, the rows are %v", got)
	}
}

// Each checkpoint reaches one instance, which may have restarted. Some checkpoints only move the clock.
func TestAllInstancesAndFollowersExpireTheSameRows(t *testing.T) {
	j, random := newSnapshotJob(t), rand.New(rand.NewPCG(1, 2))
	steady, others := j.start(keepADay), []*instance{j.start(keepADay), j.start(keepADay)}
	c, now := newClient(t, ""), time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	var written []row
	for range 60 {
		now = now.Add(time.Duration(random.IntN(3)) * time.Hour)
		former := len(written)
		for range random.IntN(3) {
			at := now.Add(time.Duration([]int{-25, -23, 0, 5}[random.IntN(4)]) * time.Hour)
			written = append(written, row{ID: fmt.Sprint(len(written)), Pad: at.Format(time.DateTime)})
		}
		m := j.commit(written[former:]...)
		m.Created = now
		want := steady.reach(m).Rows
		for _, r := range written {
			if r.Pad >= now.Add(-24*time.Hour).Format(time.DateTime) && !slices.Contains(want, r) {
				t.Fatalf("%v has expired at %v", r, now)
			}
		}

		i := random.IntN(len(others))
		if random.IntN(5) == 0 {
			others[i].Close()
			others[i] = j.start(keepADay)
		}
		wantRows(t, others[i].reach(m).Rows, want...)
		c.connect(others[i])
		wantRows(t, c.reach(m.Checkpoint), want...)
	}
	if len(c.rows) > len(written)/2 || len(c.resets) > 20 {
		t.Errorf("%d of %d rows are left, after %d resets", len(c.rows), len(written), len(c.resets))
	}
}

func TestATopicThatDeletesNeededRowsIsReported(t *testing.T) {
	const twoDays = "retention.ms=172800000"
	for name, c := range map[string]struct {
		setting string
		edit    func(*Options)
		hours   int
		want    string
	}{
		"no retention of the view": {twoDays, func(*Options) {}, 0, "deletes records after 2d"},
		"a shorter one":            {twoDays, keepADay, 0, ""},
		"a longer one":             {"retention.ms=3600000", keepADay, 0, "raise its retention.ms"},
		"a long window":            {twoDays, keepADay, 30, "far after the timestamp"},
		"a size":                   {"retention.bytes=1000000", keepADay, 0, "deleted the start"},
	} {
		t.Run(name, func(t *testing.T) {
			j := newJob(t)
			j.topic = j.kafka.Endpoint.CreateTopic("trimmed", 2, "cleanup.policy=compact,delete", c.setting)
			j.commit(rowAt("a", -100))
			m := j.commit(rowAt("b", c.hours))
			if err := j.kafka.DeleteRecords(j.topic, 1, 2); err != nil {
				t.Fatal(err)
			}

			in := j.instance(c.edit)
			if got := in.reach(m).Incomplete; strings.Contains(got, "deleted the start") != (c.want != "") {
				t.Errorf("incomplete is %q", got)
			}
			in.awaitWarning(c.want)
			if got := in.Warnings(); c.want == "" && got != nil {
				t.Errorf("the warnings are %q", got)
			}
		})
	}
}
