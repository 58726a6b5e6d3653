package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/remote/store/kafkastore"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// loseFiles removes the last checkpoint from the store, and waits until the job has a whole one again.
// It returns the extensions of the removed files.
func (b *bench) loseFiles() map[string]bool {
	b.t.Helper()
	store, err := checkpoint.OpenToChange(b.settings.Checkpoint.Store)
	if err != nil {
		b.t.Fatal(err)
	}
	catalog, err := checkpoint.NewCatalog(store, b.settings.Job)
	if err != nil {
		b.t.Fatal(err)
	}
	defer catalog.Close()

	removed := map[string]bool{}
	b.e.Until("the report of a loss", func(ctx context.Context) error {
		if strings.Contains(fmt.Sprint(b.job.Status().Warnings), "has lost files") {
			return nil
		}
		m, err := sidecar.LastCommitted(ctx, b.settings, catalog)
		if err != nil {
			return err
		}
		for _, blob := range m.Blobs() {
			removed[path.Ext(blob.Name)] = true
			err = errors.Join(err, store.Remove(ctx, blob.Name))
		}
		return errors.Join(errors.New("no warning"), err, store.Remove(ctx, catalog.Ref(m.Checkpoint, m.Run).Location))
	})
	b.e.Until("a whole checkpoint", func(ctx context.Context) error {
		m, err := sidecar.LastCommitted(ctx, b.settings, catalog)
		if err != nil {
			return err
		}
		return catalog.Verify(ctx, m)
	})
	return removed
}

func TestLostFilesAreStoredAgain(t *testing.T) {
	testrun.Slow(t)
	for name, c := range map[string]struct {
		backend   statestore.Backend
		topic     bool
		padding   int
		extension string
	}{
		"deltas in a directory":  {statestore.Pebble, false, 17 << 10, ".delta"},
		"deltas in a topic":      {statestore.Pebble, true, 17 << 10, ".delta"},
		"journal in a directory": {statestore.Pebble, false, 300, ".journal"},
		"journal in a topic":     {statestore.Pebble, true, 300, ".journal"},
		"no local copy":          {statestore.FS, false, 0, ".dump"},
	} {
		virtual.Subtest(t, name, func(t *testing.T) {
			b := newBench(t, kafkatest.Fake(t).Endpoint, c.backend)
			b.padding = strings.Repeat("x", c.padding)
			b.settings.State.Cache = 2 << 20 // a change of 16 KiB is then a delta
			b.settings.Discovery, b.settings.Checkpoint.IdleInterval = 50*time.Millisecond, time.Hour
			b.settings.Timeouts.Transaction = 15 * time.Minute
			if c.topic {
				topic := &kafkastore.Options{Topic: "store", Connection: b.settings.Kafka}
				b.settings.Checkpoint.Store = checkpoint.Location{Kafka: topic}
			}
			b.process(100)
			b.produce(100)
			b.start()
			b.awaitCopies()
			if got := fmt.Sprint(b.job.Status().Warnings); strings.Contains(got, "has lost files") {
				t.Fatalf("before the loss: %s", got)
			}

			if removed := b.loseFiles(); !removed[c.extension] {
				t.Errorf("the removed files are %v, want one with %s", removed, c.extension)
			}
			b.crash()
			b.settings.State.Dir, b.settings.TakeOver = t.TempDir(), true
			b.process(100)
			b.check()
		})
	}
}

func TestALostTableFileIsStoredAgain(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := &priced{bench: newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)}
		p.settings.Graph, p.settings.Discovery = p.newGraph(), 50*time.Millisecond
		p.replace(p.settings.Graph, 1, priceRows(1))
		p.start()
		p.loseFiles()
		p.stop()
	})
}
