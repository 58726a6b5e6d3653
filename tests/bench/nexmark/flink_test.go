//go:build bench

package nexmark

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/nexmark"
)

// labelsByFunction replaces the view q13, because Flink cannot look up the rows of a topic.
const labelsByFunction = `CREATE VIEW q13 AS
SELECT auction, bidder, price, date_time, label_of(MOD(auction, CAST(10000 AS BIGINT))) AS label FROM bids`

func (r *rig) flinkScript(t *testing.T, q nexmark.Query, name string) script {
	s := r.newScript(t, q, name)
	if q.Name == "q13" {
		s.view = labelsByFunction
		s.query.Inputs = []string{nexmark.BidsTopic}
	}

	s.sourceOptions = options{
		"scan.startup.mode": "earliest-offset", "properties.group.id": name, "properties.max.poll.records": "5000",
	}
	s.sinkOptions = options{
		"sink.delivery-guarantee": "exactly-once", "sink.transactional-id-prefix": name,
		"properties.transaction.timeout.ms": "900000", "properties.linger.ms": "5", "properties.batch.size": "262144",
		"value.json.encode.decimal-as-plain-number": "true",
	}
	if r.setup.defaults {
		return s
	}

	interval := fmt.Sprint(r.setup.Interval.Milliseconds(), "ms")
	s.settings = options{
		"table.exec.sink.upsert-materialize": "NONE", "table.optimizer.agg-phase-strategy": "ONE_PHASE",
		"table.exec.mini-batch.enabled": "true", "table.exec.mini-batch.allow-latency": interval,
		"table.exec.mini-batch.size": "50000",
	}
	if q.Updates {
		s.sinkOptions["sink.buffer-flush.max-rows"] = "50000"
		s.sinkOptions["sink.buffer-flush.interval"] = interval
	}
	return s
}

// stateless reports whether Flink's state backend makes no difference to a query.
func stateless(q nexmark.Query) bool {
	return slices.Contains(strings.Fields("q0 q1 q2 q10 q13 q14 q21 q22"), q.Name)
}
