package upgrade

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
)

// windowScript takes an option of the source, and the delay of its watermark.
const windowScript = `SET 'pipeline.name' = 'shop';
CREATE TABLE sales (ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '%[2]d' SECOND)
  WITH ('connector' = 'kafka', 'topic' = 'sales', 'format' = 'json'%[1]s);
CREATE TABLE counts (n BIGINT) WITH ('connector' = 'kafka', 'topic' = 'counts', 'format' = 'json');
INSERT INTO counts SELECT COUNT(*) FROM TUMBLE(TABLE sales, DESCRIPTOR(ts), INTERVAL '1' HOUR)
  GROUP BY window_start, window_end;`

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func graphOf(t *testing.T, option string, delay int) *topology.Graph {
	t.Helper()
	script, err := config.Parse("job.sql", fmt.Appendf(nil, windowScript, option, delay), nil)
	must(t, err)
	return script.Graph
}

func jobWithStore(t *testing.T) *Job {
	t.Helper()
	store, err := checkpoint.NewDir(t.TempDir())
	must(t, err)
	catalog, err := checkpoint.NewCatalog(store, "shop")
	must(t, err)
	return &Job{Catalog: catalog}
}

// writtenBy returns what a checkpoint records about the query of g.
func writtenBy(g *topology.Graph) *checkpoint.Written {
	short := func(text string) string { return digest.Of([]byte(text))[:12] }
	queries := map[string]checkpoint.QueryHistory{"counts": {Options: short(topology.QueryOptions(g, "counts"))}}
	return &checkpoint.Written{
		Revision: "other", History: &checkpoint.History{Queries: queries},
		Topics: []checkpoint.WrittenTopic{{Topic: "counts", Timing: short(topology.UseOf(g, "counts").Timing)}},
	}
}

// saveByLastRelease stores a savepoint of g that has the plan version of the last release.
func saveByLastRelease(t *testing.T, j *Job, name string, g *topology.Graph) *checkpoint.Saved {
	t.Helper()
	version := func(n int) string { return fmt.Sprintf(`"plan_version":%d`, n) }
	plan := strings.Replace(g.Blueprint().Text(), version(topology.PlanVersion), version(topology.PlanVersion-1), 1)
	outputs := []checkpoint.Topic{{Topic: "counts", Partitions: 1}}

	ref := checkpoint.Ref{Checkpoint: 7, Location: "shop/chk-0000000007-000001.a/manifest.json"}
	pin, err := j.Catalog.Pin(t.Context(), ref, time.Now())
	must(t, err)
	w, err := j.Catalog.WriteSavepoint(t.Context(), name, pin)
	must(t, err)
	saved, err := w.Publish(t.Context(), checkpoint.Savepoint{
		Checkpoint: 7, Groups: 128, Plan: []byte(plan), Outputs: outputs, Written: writtenBy(g),
	})
	must(t, err)
	return saved
}

func TestASavepointFitsOnlyAFileWithItsOptions(t *testing.T) {
	j, g := jobWithStore(t), graphOf(t, "", 5)
	j.substitute = &checkpoint.Manifest{Checkpoint: 9, Plan: g.Blueprint().Text(), Written: writtenBy(g)}
	must(t, j.Catalog.RecordUpgrade(t.Context(), &checkpoint.Upgrade{
		To: checkpoint.Release{Revision: "new"}, Instances: 1,
		Savepoint: "before", Digest: saveByLastRelease(t, j, "before", g).Digest,
	}))

	for _, c := range []struct {
		option string
		delay  int
		fits   bool
	}{{"", 5, true}, {"", 50, false}, {", 'json.ignore-parse-errors' = 'true'", 5, false}} {
		j.Settings.Graph = graphOf(t, c.option, c.delay)
		if err := (&Rollback{job: j}).chooseChange(t.Context()); (err == nil) != c.fits {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestAnEditNeedsNoOldBinaryOnceTheSavepointOfTheUpgradeIsDeleted(t *testing.T) {
	j, g := jobWithStore(t), graphOf(t, "", 5)
	saved := saveByLastRelease(t, j, "edit", g)
	right := checkpoint.Release{Revision: "right", Version: "1"}
	wrong := checkpoint.Release{Revision: "wrong", Version: "1"}
	for _, u := range []*checkpoint.Upgrade{
		{From: right, To: wrong, Savepoint: "edit", Digest: saved.Digest},
		{From: wrong, To: checkpoint.Release{Revision: "new", Version: "2"}, Savepoint: "deleted", Digest: digest.Of(nil)},
	} {
		u.Instances = 1
		must(t, j.Catalog.RecordUpgrade(t.Context(), u))
	}

	r := &Rollback{job: j, last: &checkpoint.Manifest{Plan: g.Blueprint().Text()}}
	if r.needsOldBinary(t.Context(), &candidate{State: stored.Savepoint{Saved: saved}, name: "edit"}) {
		t.Error("the rollback of the edit returns to the earlier release")
	}
}

// The job has been upgraded since the request, so no instance has the revision that the request names.
func TestARequestForAnotherBinaryIsReplaced(t *testing.T) {
	to := checkpoint.Release{Revision: "new"}
	for addressee, want := range map[string]bool{"old": true, "new": false} {
		r := &Rollback{Stage: Requested, To: to, pending: &checkpoint.Rollback{For: checkpoint.Release{Revision: addressee}}}
		if r.IsNew() != want {
			t.Errorf("with a request for %s, IsNew is %v", addressee, !want)
		}
	}
}
