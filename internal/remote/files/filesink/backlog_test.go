package filesink

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/remote/files"
	"github.com/weirstream/weir/topology"
)

// compileTarget compiles a sink from "MAP; FILES". With fields: in place of a map, the sink writes
// the unchanged values of a source.
func compileTarget(t *testing.T, dir, text string) *files.Target {
	t.Helper()
	step, keys, _ := strings.Cut(text, ";")
	fields := "fields: {i: int, s: string}"
	if strings.HasPrefix(step, "fields:") {
		fields, step = step, "filter: 'true'"
	}
	c, err := config.Parse("p.yaml", fmt.Appendf(nil, `{version: 1, job: j, sources: {in: {topic: in, format: json, %s}},
operators: {step: {from: in, %s}}, sinks: {out: {from: step, topic: t, files: {path: "file://%s", %s}}}}`,
		fields, step, dir, keys), nil)
	must(t, err)
	return topology.DestinationOf(&c.Graph.Sinks[0]).Files
}

// changedRig returns a writer whose sink was changed at offset 1.
func changedRig(t *testing.T, before, after string, adjust func([]files.Period)) *rig {
	r := newRig(t)
	periods := []files.Period{{Layout: compileTarget(t, r.dir, before).Layout()}, {Starts: []int64{1}}}
	if adjust != nil {
		adjust(periods)
	}

	o := r.sink.Options
	o.Target = compileTarget(t, r.dir, after)
	o.Periods = func(context.Context, string) ([]files.Period, error) { return periods, nil }
	s := New(o)
	t.Cleanup(s.Close)
	r.writer = s.Writer(0).(*writer)
	r.resumeAt(0)
	return r
}

// lastFile describes the directory and the columns of the file that was begun last.
func (r *rig) lastFile() string {
	file := r.spool.dirs[len(r.spool.dirs)-1]
	o := r.routers[slices.IndexFunc(r.routers, func(o router) bool { return o.columns() == file.columns })]
	var columns []string
	for _, f := range o.target.Fields {
		columns = append(columns, f.Name+" "+files.KindName(f.Type.Kind))
	}
	return file.name + strings.Join(columns, ", ")
}

func TestABacklogKeepsItsColumnsAndDirectories(t *testing.T) {
	const refused = "refused"
	otherPath := func(p []files.Period) { p[0].Layout.Path = "file:///other" }
	inFlight := func(p []files.Period) { p[1].Mixed = true }
	for _, c := range []struct {
		name, before, after string
		// backlog is the file of a record before the change, and later that of an equal one after it.
		backlog, later string
		adjust         func([]files.Period)
	}{
		{"renamed", "map: {a: i, b: s}", "map: {a: i, c: s}", "a int, b string", refused, nil},
		{"removed", "map: {a: i, b: s}", "map: {a: i}", "a int, b string", refused, nil},
		{"retyped", "map: {a: i, b: s}", "map: {a: i, b: i}", "a int, b string", refused, nil},
		{
			"added", "map: {a: i, b: s}", "map: {a: i, b: s, c: i}",
			"a int, b string, c int", "a int, b string, c int", nil,
		},
		{"undeclared", "fields: {a: int, b: string}", "fields: {a: int}", "a int, b string", "a int", nil},
		{"narrowed", "map: {a: i, b: s}", "map: {a: i, b: s}; fields: {b: date}", "a int, b string", refused, nil},
		{
			"repaired", "map: {a: i, b: s}; fields: {b: date}", "map: {a: i, b: s}",
			"a int, b string", "a int, b string", nil,
		},
		{
			"renamed in a level", "map: {a: i, b: s}; partition_by: {p: a + 1}",
			"map: {c: i, b: s}; partition_by: {p: c + 1}", "p=2/a int, b string", refused, nil,
		},
		{"removed level", "map: {a: i, b: s}; partition_by: {b: b}", "map: {a: i}", "b=x/a int", refused, nil},
		{"new path", "map: {a: i, b: s}; partition_by: {b: b}", "map: {a: i}", "a int, b string", refused, otherPath},
		{"in flight", "map: {a: i, b: s}", "map: {a: i}", "a int, b string", "a int, b string", inFlight},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := changedRig(t, c.before, c.after, c.adjust)
			for offset, want := range []string{c.backlog, c.later} {
				got := refused
				if r.put("", `{"a":1,"b":"x"}`) == nil {
					got = r.lastFile()
				}
				if got != want {
					t.Errorf("offset %d: got %q, want %q", offset, got, want)
				}
			}
			_, err := r.Flush(t.Context())
			must(t, err)
		})
	}
}

func TestCSVFilesKeepTheColumnsOfTheirRecords(t *testing.T) {
	const keys = "; format: csv, partition_by: {p: p}, csv: {separator: '|', columns: "
	r := changedRig(t, "map: {a: i, b: s, p: s}"+keys+"[b, p, a]}", "map: {c: s, p: s}"+keys+"[c]}", nil)
	for _, value := range []string{`{"a":1.50,"b":"x|\"\n","p":"k"}`, `{"c":"","p":"k"}`, `{"c":[1,2],"p":"k"}`} {
		must(t, r.put("", value))
	}
	if n := len(r.spool.dirs); n != 2 {
		t.Errorf("%d files, want one for each list of columns", n)
	}

	_, err := r.Flush(t.Context())
	must(t, err)
	r.resumeAt(3)
	r.want(map[string]string{"p=k": "\"x|\"\"\n\"|1.50\n\"\"\n[1,2]\n"})
}
