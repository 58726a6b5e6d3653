//go:build bench

package everyday

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/bench/driver"
	"github.com/weirstream/weir/tests/nexmark"
)

// rig is a broker that holds the input, and the systems that read it.
type rig struct {
	*driver.Rig
	input   input
	systems map[string]driver.System
}

func TestEveryday(t *testing.T) {
	began, setup, scripts := time.Now(), driver.ReadSetup(t), chosenScripts(t)
	names := driver.Chosen("SYSTEMS", "flink-heap,weir")
	r := newRig(t, setup, scripts, names)
	if testrun.Number(t, "ROWS_ONLY", 0) > 0 {
		r.compareRows(t, scripts, names)
		return
	}

	all := driver.LoadResults(t, fmt.Sprint("everyday-", setup.Events, setup.Suffix()))
	for i, s := range scripts {
		t.Logf("script %d of %d, after %v: %s", i+1, len(scripts), time.Since(began).Round(time.Second), s.name)
		c := comparison{rig: r, script: s}
		all.TakeTurns(t, s.name, names, func(t *testing.T, system string) driver.Result {
			c.warmUp(t, system)
			return c.measure(t, system)
		})
		all.WriteFile(t, ".md", tables(all, readScripts(t)))
	}
	fmt.Print(tables(all, scripts))
}

func chosenScripts(t *testing.T) (chosen []*script) {
	all := readScripts(t)
	for _, word := range driver.Chosen("SCRIPTS", "open") {
		isOther := func(s *script) bool { return word != s.name && word != s.group() && word != "all" }
		matches := slices.DeleteFunc(slices.Clone(all), isOther)
		if len(matches) == 0 {
			t.Fatalf("SCRIPTS: unknown script %q; use open, aside, long, long-aside, all, or the name of a script", word)
		}
		chosen = append(chosen, matches...)
	}

	for _, s := range chosen {
		if s.aside && driver.Profiling() {
			t.Fatalf("BENCH_PERF: %s is set aside, and must not be profiled; remove it from SCRIPTS", s.name)
		}
	}
	return chosen
}

// newRig writes only the topics that the scripts read.
func newRig(t *testing.T, setup driver.Setup, scripts []*script, systems []string) *rig {
	r := &rig{Rig: driver.NewRig(t, setup), input: newInput(t, setup.Events, driver.Partitions)}
	for _, input := range topics {
		if slices.ContainsFunc(scripts, func(s *script) bool { return slices.Contains(s.topicNames(), input.name) }) {
			r.Write(t, input.name, input.codec, r.input.records(t, input))
		}
	}
	r.systems = r.Systems(t, systems, "weir", driver.WeirKafka, driver.WeirMiniBatch)
	return r
}

func (r *rig) compareRows(t *testing.T, scripts []*script, systems []string) {
	for _, s := range scripts {
		c := comparison{rig: r, script: s}
		for _, system := range systems {
			t.Run(system+"/"+s.name, func(t *testing.T) { c.measure(t, system) })
		}
	}
}

// comparison runs one script on several systems.
type comparison struct {
	rig    *rig
	script *script
	// want holds the rows of each output in the first run, and reference names its system.
	want      []nexmark.Rows
	reference string
}

func (c *comparison) workload() driver.Workload {
	r, s := c.rig, c.script
	w := driver.Workload{Name: s.name, Program: func(name string) driver.Program {
		return driver.Program{Statements: s.statements(r.Broker(), r.input.registry, name), Inputs: s.topicNames()}
	}}
	for _, input := range s.inputs {
		w.Events += r.input.size(input)
	}
	for _, o := range s.outputs {
		w.Outputs = append(w.Outputs, driver.Output{Suffix: o.suffix()})
	}
	return w
}

// warmUp lets the JVM compile the formats and operators that the script uses. A new JVM gets more time.
func (c *comparison) warmUp(t *testing.T, system string) {
	limit := time.Duration(testrun.Number(t, "WARM_SECONDS", 15)) * time.Second
	flink, ok := c.rig.systems[system].(*driver.Flink)
	if !ok || limit == 0 {
		return
	}

	if flink.Cold() {
		c.rig.WarmUp(t, flink, c.workload(), 2*limit)
	}
	c.rig.WarmUp(t, flink, c.workload(), limit)
}

func (c *comparison) measure(t *testing.T, system string) driver.Result {
	return c.compare(t, system, func(w driver.Workload) driver.Result {
		return c.rig.Measure(t, c.rig.systems[system], w)
	})
}

// compare gives run a workload that must have the rows of the first system.
func (c *comparison) compare(t *testing.T, system string, run func(driver.Workload) driver.Result) driver.Result {
	w := c.workload()
	got := make([]nexmark.Rows, len(w.Outputs))
	for i, o := range c.script.outputs {
		w.Outputs[i].Check = func(records iter.Seq2[[]byte, []byte]) error {
			got[i] = o.finalRows(t, records)
			return c.check(i, got[i])
		}
	}
	result := run(w)
	if c.want == nil {
		c.want, c.reference = got, system
	}

	var digests []string
	for _, rows := range got {
		digests = append(digests, digest(rows))
	}
	result.Rows = strings.Join(digests, ", ")
	t.Log(result.Rows)
	return result
}

// check compares the rows of the output with the given index.
func (c *comparison) check(index int, got nexmark.Rows) error {
	if len(got) == 0 {
		return errors.New("the script gives no rows")
	}
	if c.want == nil {
		return nil
	}
	if err := c.want[index].Diff(got); err != nil {
		return fmt.Errorf("compared with %s, %w", c.reference, err)
	}
	return nil
}
