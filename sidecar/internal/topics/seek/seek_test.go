package seek

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

func TestCanonicalForms(t *testing.T) {
	for text, want := range map[string]string{
		"a=skip:02:041": "a=skip:2:41", "a/eu:t@2+force=group:x=y:z@3": "a/eu:t@2=group:x=y:z@3",
		"a=time:2026-01-31T13:00:00.50+01:00": "a=time:2026-01-31T12:00:00.5Z",

		"a": "", "=group:g": "", "a=group:": "", "a@1=group:g": "", "a@=group:g": "", "a=skip:1": "", "a=skip:-1:2": "",
		"a=time:2026-01-31T12:00:00": "", "a=time:1969-12-31T23:59:59Z": "", "a=latest": "",
	} {
		if r, err := Parse(text); (err != nil) != (want == "") || err == nil && r.String() != want {
			t.Errorf("%q is read as %v (%v), want %q", text, r, err, want)
		}
	}
}

func FuzzAnAppliedRequestIsNotPending(f *testing.F) {
	for _, text := range []string{"a=skip:1:2", "a@2=group:g", "a=group:\xff", "a=time:9999-12-31T23:59:59-01:00"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		r, err := Parse(text)
		if err != nil {
			return
		}
		stored, _ := checkpoint.SeeksIn([]byte(`{"seeks":` + History{{Request: r.String()}}.Text() + "}"))
		if pending, err := History(stored).Pending([]string{text, r.String()}); err != nil || len(pending) > 0 {
			t.Errorf("%v is pending (%v)", pending, err)
		}
	})
}

func TestTheStoredFormIsStable(t *testing.T) {
	const golden = `[{"request":"a=skip:1:7","applied":"2026-01-31T12:00:00Z","record":{"source":"a","topic":"t",` +
		`"topic_id":"01000000000000000000000000000000","partition":1,"offset":7,"leader_epoch":-1},"skipped":1},` +
		`{"request":"a=group:g","applied":"2026-01-31T12:00:00Z","skipped":2,"repeated":3,"replaced":4}]`
	seeks, err := checkpoint.SeeksIn([]byte(`{"plan_version":1,"seeks":` + golden + "}"))
	h := History(seeks)
	if err != nil || h.Text() != golden {
		t.Fatalf("it is written as %s (%v)", h.Text(), err)
	}

	at := record.Position{Source: "a/t", Topic: "t", TopicID: record.TopicID{1}, Partition: 1}
	if got := h.Skipped(at); !slices.Equal(got, []int64{7}) {
		t.Errorf("the skipped offsets are %v", got)
	}
	at.TopicID = record.TopicID{2}
	if got := h.Skipped(at); got != nil {
		t.Errorf("a copy of the topic has the skipped offsets %v", got)
	}
}

func TestATableMovesToACopy(t *testing.T) {
	table := func(initialEnd int64) record.Clock {
		return record.Clock{Timed: true, Watermark: 5, Greatest: 9, Measured: initialEnd >= 0, InitialEnd: max(initialEnd, 0)}
	}
	for name, c := range map[string]struct {
		partition int32
		offset    int64
		was, want record.Clock
		refused   bool
	}{
		"loaded, lower offsets":  {0, 20, table(50), table(20), true},
		"loaded, higher offsets": {0, 200, table(50), table(50), false},
		"still loading":          {0, 200, table(150), table(-1), false},
		"a new partition":        {1, 20, table(50), table(0), false},
	} {
		before := stored{{Source: "a", Topic: "old", Offset: 100, Clock: c.was}}
		p := record.Position{Source: "a", Topic: "new", Partition: c.partition, Offset: c.offset}
		if got := before.clockAt(p); got != c.want {
			t.Errorf("%s: the clock is %+v, want %+v", name, got, c.want)
		}
		if risks := reorderings(before, stored{p}, nil); (len(risks) > 0) != c.refused {
			t.Errorf("%s: the risks are %q", name, risks)
		}
	}
}
