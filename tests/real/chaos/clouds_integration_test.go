//go:build integration

package chaos

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/remote/store/cloudstore"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/cloudtest"
)

// TestCheckpointsAndFilesOnEachCloud has three instances keep their checkpoints and the files of a
// sink in one bucket. All the while, tokens expire, responses get lost, and a proxy answers in the
// service's place.
func TestCheckpointsAndFilesOnEachCloud(t *testing.T) {
	t.Parallel()
	for _, provider := range cloudtest.Providers() {
		t.Run(string(provider), func(t *testing.T) {
			t.Parallel()
			seed := testrun.Number(t, "SEED", 1)
			server := cloudtest.Start(t, provider)
			server.SetLifetime(4 * time.Second)
			server.FailAtRandom(seed, failing/2)
			b := newBed(t, seed, several(t, 3), func(p *pipeline) { p.Cloud, p.Rate = server, 100 })
			bucket, err := cloudstore.OpenBucket(t.Context(), server.AnotherFront(t).Location(""), "_probe")
			b.must(err)
			defer bucket.Close()

			b.disturbCloud(bucket)
			b.weir("savepoint", "create", filepath.Join(b.Dir, "pipeline.yaml"), "kept",
				"--cluster-id", b.members[0].id, "--cluster-listen", b.Peers[0])
			b.judge()
			b.startAll() // the stop may have come before the last files
			t.Logf("%d records in files", b.awaitCloudFiles(bucket))

			counts := server.Counts()
			t.Log(counts)
			if counts[cloudtest.Rejected] == 0 || counts[string(cloudtest.Foreign404)] == 0 {
				t.Error("no expired token or no foreign 404 has reached the job")
			}
		})
	}
}

// disturbCloud begins each fault while the sink is writing files. bucket has no faults.
func (b *bed) disturbCloud(bucket *cloudstore.Bucket) {
	for _, role := range []jobstatus.Role{jobstatus.RoleWorker, jobstatus.RoleCoordinator} {
		b.awaitRolls(bucket)
		m := b.with(role)
		b.must(m.Kill())
		b.faults.jobs++
		b.faults.add(string(role)+" killed", b.awaitCommit("kill"))
		b.must(m.Start())
		b.Cloud.ExpireTokens()
		b.faults.add("tokens expired", b.awaitCommit("the end of the tokens"))
	}

	b.awaitRolls(bucket)
	zombie := b.with(jobstatus.RoleCoordinator)
	b.must(zombie.Signal(syscall.SIGSTOP))
	b.faults.add("coordinator paused", b.awaitCommit("the pause"))
	b.awaitRolls(bucket) // the others have taken the numbers of the zombie's next commits
	b.must(zombie.Signal(syscall.SIGCONT))
	b.awaitCommit("the return of the zombie")

	b.awaitRolls(bucket)
	b.Cloud.FailAlways(cloudtest.Foreign404)
	b.wait(3 * time.Second)
	b.Cloud.Fail(nil)
	b.faults.add("only foreign 404s", b.awaitCommit("the outage"))
}

// awaitRolls waits until the sink has added a commit to the log of each partition.
func (b *bed) awaitRolls(bucket *cloudstore.Bucket) {
	b.t.Helper()
	commits := func(partition int) int {
		dir := fmt.Sprintf("views/_weir/%s-%d/commits", b.Topics.Passed, partition)
		names, err := bucket.List(b.t.Context(), dir, math.MaxInt)
		b.must(err)
		return len(names)
	}
	var before [partitions]int
	for partition := range before {
		before[partition] = commits(partition)
	}

	for partition, n := range before {
		b.kafka.Until("a further file", func(context.Context) error {
			if commits(partition) == n {
				return fmt.Errorf("the log of partition %d still has %d commits", partition, n)
			}
			return nil
		})
	}
}

// awaitCloudFiles waits until each record is in one file of the bucket, and returns their number.
func (b *bed) awaitCloudFiles(bucket *cloudstore.Bucket) int {
	dir := b.t.TempDir()
	return b.awaitArchived(dir, func(ctx context.Context) error {
		names, err := bucket.List(ctx, "views", math.MaxInt)
		for _, name := range names {
			if !strings.HasPrefix(name, "_") {
				err = errors.Join(err, download(ctx, bucket, "views/"+name, filepath.Join(dir, name)))
			}
		}
		return err
	})
}

func download(ctx context.Context, bucket *cloudstore.Bucket, name, path string) error {
	from, err := bucket.Open(ctx, name)
	if err != nil {
		return err
	}
	defer from.Close()
	content, err := io.ReadAll(from)
	return errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600))
}
