//go:build bench

package everyday

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/bench/driver"
)

// trafficShares has the percentage of a script's traffic that each of its topics gets.
var trafficShares = map[string]int{"purchases": 99, "buyers": 1, "visits": 100, "messages": 100}

func TestSteady(t *testing.T) {
	setup := driver.ReadSetup(t)
	seconds := testrun.Number(t, "MEASURE_SECONDS", 900)
	traffic := driver.Traffic{
		Rate: int(testrun.Number(t, "RATE", 1000)), Span: time.Duration(seconds) * time.Second,
		Warm: time.Duration(testrun.Number(t, "WARM_SECONDS", 60)) * time.Second,
	}
	if setup.Events < perMaker || traffic.Rate < 1 || seconds < 1 || traffic.Warm < time.Second {
		t.Fatalf("use at least %d EVENTS, and at least 1 for RATE, MEASURE_SECONDS and WARM_SECONDS", perMaker)
	}
	var scripts []*script
	for _, name := range driver.Chosen("SCRIPTS", "join,count,deduplication") {
		scripts = append(scripts, readScript(t, "steady/"+name+".sql", steadyTopics))
	}

	names := driver.Chosen("SYSTEMS", "flink-rocksdb,weir,weir-kafka")
	r := newRig(t, setup, nil, names)
	file := fmt.Sprintf("steady-%d-rate%d-%ds%s", setup.Events, traffic.Rate, seconds, setup.Suffix())
	all := driver.LoadResults(t, file)
	runs := 0
	for _, s := range scripts {
		c := comparison{rig: r, script: s}
		all.TakeTurns(t, s.name, names, func(t *testing.T, system string) driver.Result {
			runs++
			s.prefix = fmt.Sprintf("input%d-", runs) // the traffic of a run stays in its topics
			traffic.Next = r.fill(t, s, traffic.Rate)
			return c.compare(t, system, func(w driver.Workload) driver.Result {
				return r.MeasureSteady(t, r.systems[system], w, traffic)
			})
		})
		all.WriteFile(t, ".md", steadyTable(all, traffic.Rate))
	}
	fmt.Print(steadyTable(all, traffic.Rate))
}

// fill writes the records that fill the state of a script, as if they had arrived at the given rate.
// It returns driver.Traffic.Next.
func (r *rig) fill(t *testing.T, s *script, rate int) func() (string, record.Record) {
	var turns []func() (string, record.Record)
	for _, input := range s.inputs {
		name, generate, size := s.prefix+input.name, r.input.generator(t, input), r.input.size(input)
		end := time.Now()
		r.Write(t, name, input.codec, func(yield func(record.Record) bool) {
			for i := range size {
				age := time.Duration(size-i) * time.Second / time.Duration(rate)
				if !yield(generate(i, end.Add(-age))) {
					return
				}
			}
		})

		last := size - 1
		for range trafficShares[input.name] {
			turns = append(turns, func() (string, record.Record) {
				last++
				return name, generate(last, time.Now())
			})
		}
	}

	sent := 0
	return func() (string, record.Record) {
		sent++
		return turns[sent%len(turns)]()
	}
}

// steadyTable shows the digests too, because the results of a script may come from separate runs.
func steadyTable(all *driver.Results, rate int) string {
	var text strings.Builder
	text.WriteString("| Job | System | Millicores | Peak MB | Final MB | Checkpoint MB | Bytes written for each record " +
		"| GB written a day | Output |\n|---|---|--:|--:|--:|--:|--:|--:|---|\n")
	perDay := float64(rate) * (24 * time.Hour).Seconds()
	for _, job := range slices.Sorted(maps.Keys(all.Queries)) {
		for _, system := range slices.Sorted(maps.Keys(all.Queries[job])) {
			r := all.Queries[job][system]
			fmt.Fprintf(&text, "| %s | %s | %.0f | %.0f | %.0f | %.0f | %.0f | %.1f | %s |\n", job, system,
				r.Micros*float64(rate)/1000, r.PeakMB, r.FinalMB, r.CheckpointMB, r.WrittenBytes,
				r.WrittenBytes*perDay/1e9, r.Rows)
		}
	}
	return text.String()
}
