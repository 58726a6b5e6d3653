package cli

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/dev"
	"github.com/weirstream/weir/config"
)

func TestDatagenRunsOnlyInTrials(t *testing.T) {
	file := filepath.Join(t.TempDir(), "job.sql")
	err := os.WriteFile(file, []byte(`SET pipeline.name=shop;
		CREATE TABLE g (n INT) WITH ('connector' = 'datagen', 'rows-per-second' = '2',
		  'fields.n.kind' = 'sequence', 'fields.n.start' = '1', 'fields.n.end' = '5');
		CREATE TABLE b WITH ('connector' = 'kafka', 'topic' = 'b', 'format' = 'json') AS SELECT -n AS m FROM g`), 0o600)
	if err != nil {
		t.Fatal(err)
	}

	if status, out, errOut := weir(t, "dev", file); status != 0 || strings.Count(out, `{"m":-`) != 5 {
		t.Errorf("dev: status %d\n%s%s", status, out, errOut)
	}
	if status, _, errOut := weir(t, "validate", file); status == 0 || !strings.Contains(errOut, "datagen runs in") {
		t.Errorf("validate: status %d\n%s", status, errOut)
	}

	local, err := config.LoadLocal(file)
	if err != nil {
		t.Fatal(err)
	}
	feed := newFeed(local.Config, dev.Options{Inputs: map[string]*dev.Input{"g": {}}}, 0, io.Discard)
	start := feed.tables["g"].Due()
	for second, want := range []int{1, 2, 2, 0} {
		if got := len(feed.next(start.Add(time.Duration(second) * time.Second))["g"]); got != want {
			t.Errorf("the playground gets %d records in second %d, want %d", got, second, want)
		}
	}
}
