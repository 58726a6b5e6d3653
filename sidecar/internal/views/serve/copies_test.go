package serve

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/sidecar/internal/views/follow"
)

// keptJob is a job without snapshots, whose instances follow each other on one disk.
type keptJob struct {
	*snapshotJob
	copies follow.Copies
}

func newKeptJob(t *testing.T) *keptJob {
	return &keptJob{newSnapshotJob(t), follow.Copies{Dir: t.TempDir(), Slack: 20, Rest: time.Hour}}
}

func (j *keptJob) start(edits ...func(*Options)) *instance {
	j.decoded.Store(0)
	return j.instance(append([]func(*Options){func(o *Options) {
		o.Views[0].NewDecoder = func() viewdef.Decoder { return j }
		o.Views[0].Declared, o.Views[0].Decoding, o.Copies = true, j.decoding, j.copies
	}}, edits...)...)
}

// kept leaves a copy after history, and returns its directory.
func (j *keptJob) kept() string {
	in := j.start()
	j.commit()
	in.reach(j.commit(history()...))
	in.Close()
	return j.awaitCopy()
}

func (j *keptJob) awaitCopy() (dir string) {
	j.kafka.Until("a copy", func(context.Context) error {
		dirs, _ := filepath.Glob(filepath.Join(j.copies.Dir, "*"))
		if len(dirs) != 1 {
			return fmt.Errorf("the disk has %q", dirs)
		}
		dir = dirs[0]
		return nil
	})
	return dir
}

func (j *keptJob) wantDecoded(want int64) {
	j.t.Helper()
	if got := j.decoded.Load(); got != want {
		j.t.Errorf("%d records are decoded, want %d", got, want)
	}
}

func TestARestartReadsOnlyTheRecordsAfterTheCopy(t *testing.T) {
	j := newKeptJob(t)
	j.kept()
	in := j.start()
	last := j.commit(row{ID: "a", N: deleted}, row{ID: "bb", N: 2})
	wantRows(t, in.reach(last).Rows, row{ID: "bb", N: 2}, row{ID: "z", N: 1})
	wantRows(t, in.expect("/v?n=1", 200, "").Rows, row{ID: "z", N: 1})
	j.wantDecoded(3) // one anchor and two changes

	in.Close()
	wantRows(t, j.start().reach(last).Rows, row{ID: "bb", N: 2}, row{ID: "z", N: 1})
	j.wantDecoded(2) // the anchors
}

// The first instance is never closed, as if it had been killed.
func TestARunningViewLeavesACopy(t *testing.T) {
	j := newKeptJob(t)
	killed := j.start()
	killed.reach(j.commit(history()...))
	j.awaitCopy()
	last := j.commit(row{ID: "a", N: deleted})
	killed.reach(last)
	wantRows(t, j.start().reach(last).Rows, row{ID: "z", N: 1})
	j.wantDecoded(2)
}

func TestADoubtfulCopyIsNotUsed(t *testing.T) {
	type next struct {
		*keptJob
		dir     string
		indexes [][]string
		ledger  byte
	}
	for name, spoil := range map[string]func(*next){
		"control":             func(*next) {},
		"later checkpoint":    func(n *next) { n.last = 0 },
		"damaged description": func(n *next) { n.check(os.Truncate(filepath.Join(n.dir, "description"), 60)) },
		"no description":      func(n *next) { n.check(os.Remove(filepath.Join(n.dir, "description"))) },
		"damaged table": func(n *next) {
			tables, _ := filepath.Glob(filepath.Join(n.dir, "*.sst"))
			n.check(os.Truncate(tables[0], 60))
		},
		"other columns": func(n *next) { n.decoding = "other" },
		"other indexes": func(n *next) { n.indexes = [][]string{{"n", "id"}} },
		"other records": func(n *next) { n.replaced.Store(true) },
		"other ledger":  func(n *next) { n.ledger = 1 },
		"far behind":    func(n *next) { n.commit(history()...) },
		"other topic": func(n *next) {
			n.kafka.Endpoint.DeleteTopic(n.topic)
			n.kafka.CreateExactTopic(n.topic, 2)
			n.txn = n.kafka.Transactional("again")
			n.commit(history()...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := &next{keptJob: newKeptJob(t), indexes: [][]string{{"n"}}}
			n.dir = n.kept()
			spoil(n)
			m := n.commit()
			m.Outputs = append(m.Outputs, checkpoint.Topic{Topic: "ledger", ID: [16]byte{n.ledger}})
			in := n.start(func(o *Options) { o.Ledger, o.Views[0].Indexes = "ledger", n.indexes })
			wantRows(t, in.reach(m).Rows, row{ID: "a", N: 1}, row{ID: "z", N: 1})
			if got := n.decoded.Load(); (got < 100) != (name == "control") {
				t.Errorf("%d records are decoded", got)
			}
		})
	}
}

func TestACopyBeyondTheCutIsNotServed(t *testing.T) {
	j := newKeptJob(t)
	earlier := j.commit(slices.Repeat([]row{{ID: "a", N: 7}}, 30)...)
	j.kept()
	wantRows(t, j.start().reach(earlier).Rows, row{ID: "a", N: 7})
}

func TestACopyMissesNoCompactedTombstone(t *testing.T) {
	j := newKeptJob(t)
	j.kept()
	j.commit(row{ID: "a", N: deleted})
	last := j.commit(row{ID: "c", N: 1})
	j.kafka.Compact()
	wantRows(t, j.start().reach(last).Rows, row{ID: "c", N: 1}, row{ID: "z", N: 1})
}

func TestACopyOutlastsAFailureOfKafka(t *testing.T) {
	j := newKeptJob(t)
	j.kept()
	var allowed atomic.Bool
	j.kafka.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		j.kafka.KeepControl()
		denial := r.ResponseKind().(*kmsg.FetchResponse)
		denial.ErrorCode = kerr.TopicAuthorizationFailed.Code
		return denial, nil, !allowed.Load()
	})
	in, m := j.start(), j.commit()
	in.known.Store(m)
	in.eventually("", "needs the Read ACL")
	allowed.Store(true)
	wantRows(t, in.reach(m).Rows, row{ID: "a", N: 1}, row{ID: "z", N: 1})
	j.wantDecoded(1)
}

func TestARestartDoesNotHideThatAViewIsIncomplete(t *testing.T) {
	j := newKeptJob(t)
	j.commit(row{ID: "lost1", N: 1})
	m := j.commit(history()...)
	j.check(j.kafka.DeleteRecords(j.topic, 1, 2))
	for range 2 {
		in := j.start()
		if in.reach(m).Incomplete == "" {
			t.Error("the view seems complete")
		}
		in.Close()
	}
}

func TestTheCopyOfAFormerViewIsRemoved(t *testing.T) {
	j := newKeptJob(t)
	dir := j.kept()
	j.start(func(o *Options) { o.Views[0].Declared = false })
	if _, err := os.Stat(dir); err == nil {
		t.Error("the copy is still there")
	}
}

// A restart may interrupt the view in the middle of a checkpoint. The oracle is a view that is loaded
// from the whole topic, and has no copy.
func TestRestartsFromCopiesAgreeWithALoad(t *testing.T) {
	j, random := newKeptJob(t), rand.New(rand.NewPCG(1, 2))
	j.copies.Slack, j.copies.Rest = 60, 0
	in, steady, now := j.start(keepADay), j.instance(keepADay), time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	reopened := 0
	for step := range 50 {
		now = now.Add(time.Duration(random.IntN(4)) * time.Hour)
		var rows []row
		for range 1 + random.IntN(12) {
			at := now.Add(-time.Duration(random.IntN(26)) * time.Hour)
			rows = append(rows, row{ID: fmt.Sprint(random.IntN(30)), N: deleted + random.IntN(4), Pad: at.Format(time.DateTime)})
		}
		m := j.commit(rows...)
		m.Created = now
		j.txn.Begin().Write(j.topic, row{ID: "aborted", N: 1}.record()).Abort()
		restarts := random.IntN(2) == 0
		if restarts {
			in.known.Store(m)
			time.Sleep(time.Duration(random.IntN(2000)) * time.Microsecond) // any moment is right
			in.Close()
			in = j.start(keepADay)
		}
		wantRows(t, in.reach(m).Rows, steady.reach(m).Rows...)
		wantRows(t, in.expect("/v?n=1", 200, "").Rows, steady.expect("/v?n=1", 200, "").Rows...)
		if restarts && step > 20 && j.decoded.Load() < 60 {
			reopened++
		}
	}
	if reopened < 5 {
		t.Errorf("only %d restarts have used a copy", reopened)
	}
}
