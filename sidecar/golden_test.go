package sidecar_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/topology"
)

var writeGolden = flag.Bool("write-golden", false,
	"write the savepoint of this version into testdata; one that was released stays as it is")

// everything is an aggregate with each function, over numbers and texts.
func everything(o *topology.OperatorSpec, _ *topology.Spec) {
	o.Args[0].Items = spectest.With(o.Args[0].Items,
		"first", "first(item)", "mean", "avg(amount)", "least", "min(item)", "cheap", "count(amount % 2 == 0)")
}

// TestSavepointsOfEachVersion restores a savepoint that was written when its version was made, of
// 100 orders, and adds another 100.
func TestSavepointsOfEachVersion(t *testing.T) {
	if *writeGolden {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		out := b.e.CreateTopic("out", 4)
		b.settings.Graph = b.orders(out, everything)
		b.writeGolden(out)
		return
	}
	folders, err := filepath.Glob("testdata/savepoint-v*")
	if err != nil || len(folders) == 0 {
		t.Fatalf("no savepoints in testdata, %v", err)
	}
	for _, folder := range folders {
		kafkatest.RunOnFake(t, filepath.Base(folder), func(t *testing.T, e *kafkatest.Endpoint) {
			b := newBench(t, e, statestore.Pebble)
			out := b.e.CreateTopic("out", 4)
			b.settings.Graph = b.orders(out, everything)
			b.produced = 100
			b.order(100)
			b.settings.Restore.Savepoint = "./" + folder
			b.acceptLoss() // the topic of orders was another one
			b.start()
			b.awaitRows(out, 100)
			b.stop()
			want := expected(200, 0)
			for c, row := range want {
				row.Last = fmt.Sprintf("i%d", row.Highest%7)
				want[c] = row
			}
			if got := b.results(out); fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("totals\n%+v\nwant\n%+v", got, want)
			}
		})
	}
}

func (b *bench) writeGolden(out string) {
	b.order(100)
	b.start()
	b.awaitRows(out, 100)
	b.stop()
	saved := b.savepoint("golden")
	to := "testdata/savepoint-v2"
	if err := os.CopyFS(to, os.DirFS(filepath.Join(b.settings.Checkpoint.Store.Dir, saved.Folder))); err != nil {
		b.t.Fatal(err)
	}
}
