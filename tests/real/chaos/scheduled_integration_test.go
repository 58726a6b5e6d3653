//go:build integration

package chaos

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/s3test"
)

// TestScheduledSavepointsSurviveKills kills a job while it creates and deletes scheduled savepoints
// in a bucket. After each kill all listed savepoints must be whole.
func TestScheduledSavepointsSurviveKills(t *testing.T) {
	testrun.OnlyLong(t, "TestTheNextCoordinatorContinuesTheSchedule in sidecar")
	t.Parallel()
	server := s3test.Start(t)
	b := idleBed(t, testrun.Number(t, "SEED", 1), func(p *pipeline) { p.Light = true })
	b.startFeed(testrun.Number(t, "SEED", 1))
	b.prepareJob()
	schedule := []string{
		"WEIR__SAVEPOINTS__EVERY=1s", "WEIR__SAVEPOINTS__KEEP=1", "WEIR__SAVEPOINTS__STORE=s3://" + s3test.Bucket,
		"WEIR__CHECKPOINT__S3__ENDPOINT=" + server.URL,
		"WEIR__CHECKPOINT__S3__ACCESS_KEY=" + s3test.AccessKey, "WEIR__CHECKPOINT__S3__SECRET_KEY=" + s3test.SecretKey,
	}
	store, err := s3store.NewS3(s3store.S3Options{
		Bucket: s3test.Bucket, Endpoint: server.URL, Silence: recovery,
		Credentials: s3store.S3Credentials{AccessKey: s3test.AccessKey, SecretKey: s3test.SecretKey},
	})
	b.must(err)
	defer store.Close()
	backups, err := checkpoint.NewCatalog(store, b.Job)
	b.must(err)
	for _, kill := range []struct {
		at          failpoint.Point
		after, left int
	}{{failpoint.SavepointFilesStored, 1, 1}, {failpoint.SavepointPublished, 0, 2}, {failpoint.SavepointUnlisted, 0, 1}} {
		b.dies(kill.at, kill.after, schedule...)
		b.savepointFiles(backups)
		if names, err := backups.Savepoints(t.Context()); err != nil || len(names) < kill.left {
			t.Fatalf("after a kill at %s the savepoints are %v, want at least %d: %v", kill.at, names, kill.left, err)
		}
	}

	before := len(server.Objects(t))
	b.must(backups.SweepScheduled(t.Context(), time.Now().Add(time.Hour))) // the pins have expired
	needed, left := b.savepointFiles(backups), server.Objects(t)
	if len(left) == before || slices.ContainsFunc(left, func(name string) bool {
		return strings.HasPrefix(name, b.Job) && !slices.Contains(needed, name)
	}) {
		t.Errorf("of %d objects the sweep has left %v, want %v", before, left, needed)
	}
	b.must(os.RemoveAll(filepath.Join(b.Dir, "state")))
	b.must(b.job.Start(schedule...))
	b.awaitCommit("kills during savepoints")
	b.judge()
}
