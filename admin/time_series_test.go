package admin

import (
	"math"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/scriptnames"
)

// timedJob reads two partitions of orders. Partition 1 is behind.
func timedJob() jobstatus.Status {
	const noon = 1767268800000 // 2026-01-01T12:00:00Z
	return jobstatus.Status{
		Operators: []jobstatus.Operator{{Operator: "hourly", RecordsIn: 1000, Watermark: jobstatus.WatermarkOf(noon)}},
		Clocks: []jobstatus.SourceClock{{
			Source: "orders", PartitionCount: 2, Time: &jobstatus.SourceTime{DisorderSeconds: 5},
			Partitions: []jobstatus.PartitionClock{{Watermark: jobstatus.WatermarkOf(noon + 60_000)},
				{Partition: 1, Watermark: jobstatus.WatermarkOf(noon)}},
			Behind: jobstatus.Histogram{BoundsSeconds: []float64{0, 5, 30}, Counts: []int64{800, 100, 100, 0}},
		}},
	}
}

func TestMetricsOfEventTime(t *testing.T) {
	s := timedJob()
	s.Clocks[0].Partitions[0].Idle = true
	s.Operators = append(s.Operators, jobstatus.Operator{Operator: "valid", RecordsOut: 3},
		jobstatus.Operator{Operator: "early", Watermark: jobstatus.WatermarkOf(math.MinInt64)})
	body := scrape(t, &Server{opts: Options{Job: jobWith(s), Metrics: NewMetrics()}})
	for line, want := range map[string]bool{
		`weir_operator_records_in_total{operator="hourly"} 1000`:               true,
		`weir_operator_records_out_total{operator="valid"} 3`:                  true,
		`weir_operator_watermark_seconds{operator="hourly"} 1.7672688e+09`:     true,
		`weir_source_watermark_partition{source="orders"} 1`:                   true,
		`weir_source_partition_conditions{condition="idle",source="orders"} 1`: true,
		`weir_source_disorder_seconds_bucket{source="orders",le="5"} 900`:      true,
		`weir_source_disorder_seconds_count{source="orders"} 1000`:             true,
		`weir_operator_late_records_total{operator="valid"}`:                   false,
		`weir_operator_watermark_seconds{operator="early"}`:                    false,
	} {
		if strings.Contains(body, "\n"+line) != want {
			t.Errorf("%s: want present = %v", line, want)
		}
	}
}

func TestMetricsOfNotices(t *testing.T) {
	s := timedJob()
	s.Notices = []jobstatus.Notice{
		{Node: "orders", Cause: "fast_clock", Count: 3}, {Node: "hourly", Cause: "match_cut", Count: 5},
		{Node: "hourly", Cause: "first_match", Count: 1},
	}
	body := scrape(t, &Server{opts: Options{Job: jobWith(s), Metrics: NewMetrics()}})
	for line, want := range map[string]bool{
		`weir_source_delayed_records_total{cause="fast_clock",source="orders"} 3`: true,
		`weir_operator_notices_total{cause="match_cut",operator="hourly"} 5`:      true,
		`weir_operator_notices_total{cause="fast_clock"`:                          false,
		`weir_operator_notices_total{cause="first_match"`:                         false,
	} {
		if strings.Contains(body, "\n"+line) != want {
			t.Errorf("%s: want present = %v", line, want)
		}
	}
}

func TestAMetricMapsStepsToViews(t *testing.T) {
	s := timedJob()
	s.Operators = append(s.Operators, jobstatus.Operator{Operator: "sums-group",
		Location: scriptnames.Location{View: "sums"}})
	body := scrape(t, &Server{opts: Options{Job: jobWith(s), Metrics: NewMetrics()}})
	const want = `weir_operator_info{operator="sums-group",view="sums"} 1`
	if !strings.Contains(body, want) || strings.Count(body, "weir_operator_info{") != 1 {
		t.Errorf("want only %s in\n%s", want, body)
	}
}
