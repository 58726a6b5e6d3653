package worker

import (
	"bytes"
	"testing"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

func TestAnInFlightFileKeepsInternalHeaders(t *testing.T) {
	records := []record.Record{
		{Headers: []record.Header{{Key: []byte("k"), Value: []byte(record.InternalPrefix + "secret")}}},
	}
	dep := &Deployment{plan: &topology.Plan{}}
	h, file, err := dep.encodeInFlight(0, []task.Overtaken{{Edge: task.NoEdge, Records: records}})
	if err != nil || h.Format != exchange.InternalFileFormat || !bytes.Contains(file, []byte("secret")) {
		t.Errorf("the file %q has format %d, %v", file, h.Format, err)
	}
}

// Otherwise each row would wait for a second checkpoint, with a pause of the sources.
func TestBarriersAlignBrieflyForASortedTable(t *testing.T) {
	unaligned := task.Alignment{Unaligned: true}
	for merged, want := range map[bool]task.Alignment{false: unaligned, true: {Timeout: briefAlignment}} {
		dep := &Deployment{plan: &topology.Plan{Outputs: []topology.Output{{MergedByTime: merged}}}}
		dep.deploy.Alignment = unaligned
		if got := dep.alignment(); got != want {
			t.Errorf("MergedByTime is %t, and the alignment is %+v", merged, got)
		}
	}
}
