package correct

import (
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/record"
)

// kindOf describes the record that a topic named out gets.
func kindOf(written []record.Record) string {
	switch {
	case len(written) == 0:
		return "nothing"
	case written[0].Value != nil:
		return "row"
	case deletion.IsOfRepair(&written[0], "out"):
		return "guarded"
	case deletion.IsProvisional(&written[0], "out"):
		return "provisional"
	}
	return "tombstone"
}

func TestWhichTombstonesADatabaseGets(t *testing.T) {
	row, tombstone := record.Record{Key: []byte("k"), Value: []byte("v")}, record.Record{Key: []byte("k")}
	provisional := deletion.Provisional(tombstone, "out")
	only := func(r ...record.Record) []record.Record { return r }
	trimmed := chunk{gaps: scan.Gaps{Trimmed: true}}
	for name, c := range map[string]struct {
		// replay and backlog have the results. since and before are the topic's records.
		replay, backlog []record.Record
		since, before   chunk
		hasNoDatabase   bool
		want            string
	}{
		"wrong row":       {since: chunk{records: only(row)}, want: "guarded"},
		"missed delete":   {replay: only(row, tombstone), since: chunk{records: only(row)}, want: "guarded"},
		"written delete":  {replay: only(row, tombstone), since: chunk{records: only(row, tombstone)}, want: "nothing"},
		"foreign record":  {replay: only(tombstone), since: chunk{records: only(row), foreign: true}, want: "nothing"},
		"unreadable":      {replay: only(tombstone), since: chunk{denied: true}, want: "withheld"},
		"trimmed delete":  {replay: only(tombstone), since: trimmed, want: "withheld"},
		"trimmed row":     {replay: only(tombstone, row, tombstone), before: trimmed, want: "guarded"},
		"never written":   {replay: only(row, tombstone), before: trimmed, want: "nothing"},
		"no database":     {replay: only(row, tombstone), since: trimmed, hasNoDatabase: true, want: "tombstone"},
		"new delete":      {replay: only(row), backlog: only(tombstone), since: trimmed, want: "tombstone"},
		"new provisional": {backlog: only(provisional), since: chunk{records: only(row)}, want: "provisional"},
		"hidden row":      {backlog: only(row), since: chunk{records: only(row)}, want: "nothing"},
	} {
		t.Run(name, func(t *testing.T) {
			m := &model{t: t}
			o := Options{Outputs: []Output{{
				Correction: checkpoint.Correction{Topic: "out", From: []int64{10}, To: []int64{20}}, Partitions: []int32{0},
				State: m.state.clone(), PartitionOf: func([]byte, int) (int32, bool) { return 0, true },
			}}}
			if !c.hasNoDatabase {
				o.Databases = map[int]string{0: "out"}
			}
			for phase, results := range [][]record.Record{c.replay, c.backlog} {
				o.Replays, o.CatchesUp = phase == 0, phase == 1
				holding, err := New(o)
				m.must(err)
				if written, err := holding.Admit(0, results); err != nil || len(written) > 0 {
					t.Fatalf("phase %d has written %v (%v)", phase, written, err)
				}
				m.must(holding.Barrier(1))
			}

			o.CatchesUp = false
			corrector, err := New(o)
			m.must(err)
			p := corrector.partitions[0]
			c.since.next, c.before.next = 20, 10
			m.must(p.compare(&c.since))
			if !p.Denied {
				m.must(p.compare(&c.before))
			}
			var out record.Batch
			m.must(p.sweep(&out))
			got := kindOf(out.Records)
			if got == "nothing" && p.Withheld == 1 {
				got = "withheld"
			}
			if got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestTheTombstonesOfATopicWithoutCorrectionsAreGuarded(t *testing.T) {
	for replays, want := range map[bool]string{true: "guarded", false: "tombstone"} {
		c, err := New(Options{Replays: replays, Databases: map[int]string{0: "out"}})
		if err != nil {
			t.Fatal(err)
		}
		results := []record.Record{{Key: []byte("k")}}
		written, err := c.Admit(0, results)
		if got := kindOf(written); got != want || err != nil || len(results[0].Headers) > 0 {
			t.Errorf("got %s and %v, want %s and the results unchanged", got, err, want)
		}
	}
}
