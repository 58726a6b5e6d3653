package upgrade

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/topology"
)

func TestAnUpgradeFindsTheTimesThatWereGuessed(t *testing.T) {
	const former = 5
	for _, c := range []struct {
		typ, option   string
		planVersion   int
		cause         notice.Cause
		wantsARefusal bool
	}{
		{"TIMESTAMP", "", former, notice.EncodingInDoubt, true},
		{"TIME", "", former, notice.EncodingInDoubt, true},
		{"TIMESTAMP(3)", "", former, notice.EncodingInDoubt, false},
		{"TIMESTAMP", ", 'weir.encoding.time' = 'connect'", former, notice.EncodingInDoubt, false},
		{"TIMESTAMP", "", former, notice.FieldNulled, false},
		{"TIMESTAMP", "", topology.PlanVersion, notice.EncodingInDoubt, false},
	} {
		script, err := config.Parse("job.sql", fmt.Appendf(nil, `SET 'pipeline.name' = 'shop';
			CREATE TABLE orders (id INT PRIMARY KEY NOT ENFORCED, placed %s)
			  WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'debezium-json'%s);
			CREATE MATERIALIZED VIEW times WITH ('topic' = 'times') AS
			  SELECT id, placed FROM orders;`, c.typ, c.option), nil)
		if err != nil {
			t.Fatal(err)
		}
		job := &Job{Addresses: []func(context.Context) (jobstatus.Status, error){
			func(context.Context) (jobstatus.Status, error) {
				return jobstatus.Status{Notices: []jobstatus.Notice{{Node: "orders", Cause: c.cause.String(), Count: 1}}}, nil
			},
		}}
		job.Settings.Graph = script.Graph
		last := &checkpoint.Manifest{Plan: fmt.Sprintf(`{"plan_version":%d}`, c.planVersion)}
		u := &Upgrade{job: job, running: "former", last: last, Comparison: new(ops.Comparison)}

		err = u.runChecks(t.Context())
		refusals := fmt.Sprint(u.Comparison.Refusals)
		if err != nil || strings.Contains(refusals, "the unit of a time in placed") != c.wantsARefusal {
			t.Errorf("%+v: got the error %v and the refusals %s", c, err, refusals)
		}
	}
}
