package sidecar_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

func TestAJobRecoversFromTheRemovalOfItsStateDirectory(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		b.produce(100)
		b.start()
		b.awaitCopies()

		// Unlike RemoveAll, a rename cannot fail because the job creates a file meanwhile.
		if err := os.Rename(b.settings.State.Dir, filepath.Join(t.TempDir(), "removed")); err != nil {
			t.Fatal(err)
		}
		b.produce(100)
		b.awaitCopies()

		if _, leased := statedir.Find(&b.settings); !leased {
			t.Error("the job has not locked its new state directory")
		}
		b.stop()
		b.check()
	})
}
