package admin

import (
	"maps"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

func TestDeliveryMetricsCombineThePartitionsOfASink(t *testing.T) {
	s := jobstatus.Status{Deliveries: []jobstatus.Delivery{
		{Sink: "mail", Lag: 2, Records: 10, Rejected: 2, LeftAlone: 4, BlockedSeconds: 7.5, AgeSeconds: 8},
	}}
	s.AddShare(&jobstatus.Status{
		Deliveries: []jobstatus.Delivery{
			{Sink: "mail", Partition: 1, Lag: 3, Records: 1, Rejected: 1, BlockedSeconds: 4, AgeSeconds: 9},
		},
	})
	got := map[string]float64{}
	for _, series := range deliverySeries() {
		series.read(&s, func(value float64, labels ...string) { got[series.name+" "+labels[0]] = value })
	}
	want := map[string]float64{
		"weir_deliver_lag mail": 5, "weir_deliver_records_total mail": 11, "weir_deliver_blocked_seconds mail": 7,
		"weir_deliver_rejected_total mail": 3, "weir_deliver_age_seconds mail": 9, "weir_deliver_left_alone_total mail": 4,
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
