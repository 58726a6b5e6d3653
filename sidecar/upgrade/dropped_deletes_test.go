package upgrade

import (
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/report/totals"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
)

func TestAnUpgradeFindsDroppedTombstones(t *testing.T) {
	jobWith := func(key string) *Job {
		c, err := config.Parse("pipeline.yaml", []byte(`version: 1
job: job
sources: {s: {topic: s, format: json, fields: {id: int}}}
sinks: {out: {from: s, topic: out, key: `+key+`, postgres: {url: "postgres://db.invalid/d", table: t, key: id}}}`), nil)
		if err != nil {
			t.Fatal(err)
		}
		return &Job{Settings: settings.Settings{Graph: c.Graph}}
	}
	running := revision.Earlier(&jobWith("id").Settings)[4]

	for _, c := range []struct {
		key      string
		dropped  int64
		refusals int
	}{{"id", 2, 1}, {"id", 0, 0}, {"key", 2, 0}} {
		last := &checkpoint.Manifest{Totals: totals.List{{Node: "out.key", Cause: "delete_dropped", Count: c.dropped}}}
		u := &Upgrade{job: jobWith(c.key), last: last, Comparison: &ops.Comparison{}}
		u.checkDroppedDeletes(running)
		if len(u.Comparison.Refusals) != c.refusals {
			t.Errorf("%+v: the refusals are %v", c, u.Comparison.Refusals)
		}
	}
}
