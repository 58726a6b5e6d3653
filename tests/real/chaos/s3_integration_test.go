//go:build integration

package chaos

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/programs"
	"github.com/weirstream/weir/tests/s3test"
)

// failing is the share of requests to the S3 server that fail or are slow.
const failing = 0.1

// TestCheckpointsInS3 kills a job whose S3 server answers slowly and fails now and then. It also
// kills a process that creates a savepoint, and removes files of the last checkpoint.
func TestCheckpointsInS3(t *testing.T) {
	t.Parallel()
	server := s3test.Start(t)
	proxy := server.Fail(t, testrun.Number(t, "SEED", 1), failing)
	b := newBed(t, testrun.Number(t, "SEED", 1), watchful, func(p *pipeline) { p.S3 = proxy.URL })
	file := filepath.Join(b.Dir, "pipeline.yaml")
	b.weir("savepoint", "create", file, "kept")
	b.weir("savepoint", "create", file, "deleted")
	b.halfSavepoint(proxy, file)
	b.loseFiles()
	for range 6 {
		b.wait(b.between(0, 1500*time.Millisecond))
		b.kill()
		b.faults.add("job killed", b.awaitCommit("kill"))
	}
	b.halfSavepoint(proxy, file)
	b.weir("savepoint", "delete", file, "deleted")
	b.judge()
	t.Log(proxy.Faults())
	proxy.Set(0)
	b.judgeObjects(server)
	b.weir("checkpoint", "inspect", file)
}

// halfSavepoint kills weir savepoint create after it has written all files except savepoint.json.
func (b *bed) halfSavepoint(proxy *s3test.Proxy, file string) {
	b.t.Helper()
	ready := proxy.Hold("/half/savepoint.json")
	maker := programs.Start(b.t, "weir savepoint create", nil, b.program, "savepoint", "create", file, "half")
	select {
	case <-ready:
	case <-time.After(recovery):
		b.t.Errorf("weir savepoint create has written no savepoint within %v", recovery)
	}
	b.must(maker.Kill())
}

// TestInstancesShareS3 has three instances, each with a disk of its own, take over each other's
// state from an S3 server.
func TestInstancesShareS3(t *testing.T) {
	t.Parallel()
	server := s3test.Start(t)
	proxy := server.Fail(t, testrun.Number(t, "SEED", 1), failing)
	b := newBed(t, testrun.Number(t, "SEED", 1), several(t, 3), func(p *pipeline) { p.S3 = proxy.URL })
	for _, role := range []jobstatus.Role{jobstatus.RoleWorker, jobstatus.RoleCoordinator} {
		m := b.with(role)
		b.must(m.Kill())
		b.faults.jobs++
		b.faults.add(string(role)+" killed", b.awaitCommit("kill")) // by the others, with its state
		b.must(m.Start())
	}
	b.judge()
	proxy.Set(0)
	b.judgeObjects(server)
}

// judgeObjects collects once more, as the next attempt of the job would some days later, and looks
// at what is left on the server: all that a checkpoint or a savepoint names, with its size and
// digest, and nothing else.
func (b *bed) judgeObjects(server *s3test.Server) {
	b.t.Helper()
	ctx, later := b.t.Context(), time.Now().Add(48*time.Hour)
	store, err := checkpoint.OpenToRead(b.store())
	b.must(err)
	catalog, err := checkpoint.NewCatalog(store, b.Job)
	b.must(err)
	refs, err := catalog.List(ctx)
	b.must(err)
	last, _ := checkpoint.RunAttempt(refs[0].Run)
	run := checkpoint.NewRun(last+1, strings.Repeat("x", checkpoint.InstanceIDLength))
	_, err = catalog.Collect(ctx, checkpoint.Retention{Keep: 3, Committed: refs[0].Checkpoint, Run: run}, later)
	b.must(err)
	_, err = catalog.SweepSavepoints(ctx, later)
	b.must(err)
	named := slices.Concat(b.checkpointFiles(catalog), b.savepointFiles(catalog))
	folder := b.store().S3.Prefix + "/"
	left := server.Objects(b.t)
	for _, name := range left {
		name = strings.TrimPrefix(name, folder)
		isMarker := strings.HasPrefix(name, b.Job+"/revisions/") // a cluster records its revision there
		if name != ".weir" && !isMarker && !slices.Contains(named, name) {
			b.t.Errorf("%s is left, and neither a checkpoint nor a savepoint needs it", name)
		}
	}
	b.t.Logf("%d objects are left on the server", len(left))
}

// checkpointFiles reads all that the checkpoints consist of, and returns the names.
func (b *bed) checkpointFiles(catalog *checkpoint.Catalog) (names []string) {
	b.t.Helper()
	refs, err := catalog.List(b.t.Context())
	b.must(err)
	for _, r := range refs {
		m, err := catalog.Read(b.t.Context(), r.Location, "")
		b.must(err)
		b.must(catalog.Verify(b.t.Context(), m))
		names = append(names, r.Location)
		for _, blob := range m.Blobs() {
			names = append(names, blob.Name)
		}
	}
	b.t.Logf("%d checkpoints are whole", len(refs))
	return names
}

// savepointFiles does so with savepoints.
func (b *bed) savepointFiles(catalog *checkpoint.Catalog) (names []string) {
	b.t.Helper()
	savepoints, err := catalog.Savepoints(b.t.Context())
	b.must(err)
	for _, name := range savepoints {
		s, err := catalog.Savepoint(b.t.Context(), name)
		b.must(err)
		b.must(s.Verify(b.t.Context()))
		names = append(names, s.Folder+"/savepoint.json")
		for _, state := range s.States {
			for _, blob := range state.Files {
				names = append(names, s.Folder+"/"+blob.Name)
			}
		}
	}
	b.t.Logf("savepoints %v are whole", savepoints)
	return names
}
