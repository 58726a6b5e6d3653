package operators

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/guard"
	"github.com/weirstream/weir/tests/nexmark"
)

// BenchmarkBids measures the CPU time of one subtask for a Nexmark bid, without Kafka. The pipelines
// are the queries that read only bids, and three whose source declares no fields.
func BenchmarkBids(b *testing.B) {
	events := nexmark.Generate(nexmark.Options{Seed: 1, Events: 5000, Rate: 10_000, Partitions: 1})
	bids := slices.Collect(events.Records(nexmark.BidsTopic))[:4096]
	run := func(name, pipeline string) {
		b.Run(name, func(b *testing.B) {
			j := start(b, pipeline, func(r *record.Record) {
				bid := &bids[r.Offset&4095]
				r.Key, r.Value, r.Timestamp = bid.Key, bid.Value, bid.Time
			})
			began := guard.Processor()
			for b.Loop() {
				j.Offer(7*turnRecords/batchRecords, batchRecords)
				j.settle()
				j.turn()
			}
			b.ReportMetric(float64(guard.Processor()-began)/float64(b.N*8*turnRecords), "cpu-ns/bid")
		})
	}
	topics := strings.NewReplacer(nexmark.BidsTopic, "left", nexmark.ResultsTopic, "out")
	for _, name := range strings.Fields("q0 q1 q2 q5 q10 q14 q15 q16 q17 q21 q22") {
		file, err := os.ReadFile("../../../examples/nexmark/" + name + ".yaml")
		if err != nil {
			b.Fatal(err)
		}
		_, pipeline, _ := strings.Cut(string(file), "\nsources:")
		run(name, "sources:"+topics.Replace(pipeline))
	}
	for _, c := range [][2]string{
		{"filter", `filter: price > 1000 && channel != "Apple"`},
		{"projection", "map: {auction: auction, channel: channel, cents: price * 100, extra: extra}"},
		{"aggregate", "key: bidder, aggregate: {n: count(), total: sum(price), most: max(price)}"},
	} {
		run(c[0], "sources: {in: {topic: left, format: json}}\noperators: {o: {from: in, "+c[1]+"}}\n"+
			"sinks: {out: {from: o, topic: out}}")
	}
}
