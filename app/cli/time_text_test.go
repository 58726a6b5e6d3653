package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
)

func TestStatusShowsWatermarks(t *testing.T) {
	s, none := aStatus(), jobstatus.WatermarkOf(record.NoTime)
	wait := jobstatus.Wait{Reason: jobstatus.WaitNoRecord, Source: "orders", Partition: 1, Text: "It has had no record."}
	s.Operators = []jobstatus.Operator{
		{Operator: "valid", RecordsIn: 9, RecordsOut: 8},
		{Operator: "a", RecordsIn: 8, Late: 2, BufferedBytes: 100, Watermark: none, Wait: &wait},
		{Operator: "b", Watermark: none, Wait: &wait},
	}
	s.Clocks = []jobstatus.SourceClock{{
		Source: "orders", Time: &jobstatus.SourceTime{}, Watermark: none, HeldBy: &wait.Partition,
		Advice:     "Raise the disorder.",
		Partitions: []jobstatus.PartitionClock{{Idle: true}, {Partition: 1, Watermark: none}},
	}}
	s.Notices = []jobstatus.Notice{{Node: "a", Cause: "match_cut", Count: 1, Text: "A list is full.", Warning: true}}
	var out strings.Builder
	if err := (&statusView{w: &out, verbose: true}).show(s); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"watermark a, b: It has had no record.", "late Raise the disorder.", "valid 9 8 - - - -",
		"a 8 0 2 100 B none yet orders partition 1",
		"orders none yet partition 1 0s 0 idle 0; no watermark 1", "records A list is full.",
	} {
		if !strings.Contains(squeezed(out.String()), want) {
			t.Errorf("%q is not in\n%s", want, &out)
		}
	}
}

func TestPositionsShowWatermarks(t *testing.T) {
	m := &checkpoint.Manifest{Positions: []record.Position{{Source: "a"}}}
	if head := positionRows(m)[0]; len(head) != 6 {
		t.Errorf("without clocks: %v", head)
	}
	m.Positions = append(m.Positions,
		record.Position{Source: "b", Clock: record.Clock{Timed: true, Watermark: 1000, Greatest: record.NoTime}},
		record.Position{Source: "c", Offset: 3, Clock: record.Clock{Measured: true, InitialEnd: 7}})
	for i, want := range []string{"[- - -]", "[1970-01-01T00:00:01Z none yet -]", "[- - loading up to offset 7]"} {
		if got := fmt.Sprint(positionRows(m)[i+1][6:]); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestPlanNamesExceptions(t *testing.T) {
	const pipeline = "version: 1\njob: j\nkafka: {brokers: [127.0.0.1:1]}\ncheckpoint: {store: file:///unused}\n" +
		"sinks: {out: {from: in, topic: out}}\nsources: {in: {topic: in, format: json%s}}\n"
	file := filepath.Join(t.TempDir(), "pipeline.yaml")
	for keys, want := range map[string][2]string{
		"":                                 {},
		", time: {from: at, disorder: 1s}": {"  sources.in.time.idle: ", `"kind": "idleness"`},
		", time: {from: at, disorder: 1s, idle: never}": {"no exceptions", `"exceptions": []`},
	} {
		if err := os.WriteFile(file, fmt.Appendf(nil, pipeline, keys), 0o600); err != nil {
			t.Fatal(err)
		}
		for i, output := range []string{"text", "json"} {
			status, out, errOut := weir(t, "plan", file, "--partitions", "in=1,out=1", "--output", output)
			if status != 0 || !strings.Contains(out, want[i]) || strings.Contains(out, "exceptions") != (keys != "") {
				t.Errorf("%q as %s: status %d\n%s%s", keys, output, status, out, errOut)
			}
		}
	}
}
