package aggregate

import (
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/record"
)

var summaryColumns = []string{
	"collect(v, 2)", "stddev(v)", "max(s)", "approx_distinct(v)", "percentile(v, 0)", "sum(v)",
}

func TestSummariesWithTTL(t *testing.T) {
	o := Options{Lifetime: &Lifetime{TTL: testTTL * time.Millisecond, By: EventTime}, Now: time.Now, Owns: ownsAll}
	b := newBenchOn(t, map[string]*memory{}, o, summaryColumns...)
	for _, c := range []struct {
		at          int64
		value, want string
	}{
		{1, `{}`, `[] null null 0 null null`},
		{2, `{"v":0,"s":"a"}`, `[0] null "a" 1 0 0`},
		{3, `{"v":2,"s":"bb"}`, `[0,2] 1.4142135623730951 "bb" 2 0 2`},
		{4, `{"v":9223372036854775807}`, ``}, // the sum refuses it, so no column may have it
		{5, `{"v":1.5e308}`, ``},             // too large for stddev
		{6, `{"v":4}`, `[0,2] 2 "bb" 3 0 6`},
		{6 + testTTL, `{"v":0}`, `[0] null null 1 0 0`},
	} {
		if got := b.feedAt(c.at, "k", c.value); got != c.want {
			t.Errorf("%s: %s, want %s", c.value, got, c.want)
		}
	}
}

func TestSummariesAtCheckpointsAndInState(t *testing.T) {
	b := newBench(t, true, summaryColumns...)
	for _, v := range []string{"0", "2", "4"} {
		b.feed("k", `{"v":`+v+`}`)
	}
	var out record.Batch
	if _, err := b.op.Barrier(1, &out); err != nil || len(out.Records) != 1 ||
		b.show(out.Records[0].Value) != `[0,2] 2 null 3 0 6` {
		t.Errorf("the barrier emits %v, %v", out.Records, err)
	}
	got, err := b.layout().AppendJSON(nil, b.tables[ValuesTable].rows["k"])
	if want := `{"collect":[0,2],"stddev":2,"max":null,"approx_distinct":3,"percentile":0,"sum":6}`; err != nil ||
		string(got) != want {
		t.Errorf("the state is %s, %v, want %s", got, err, want)
	}
}

func TestCollectRejectsALargeValue(t *testing.T) {
	b := newBench(t, false, "collect(v, 1000)")
	b.feed("k", `{"v":"`+strings.Repeat("x", 1<<20-1)+`"}`)
	if got := b.feed("k", `{"v":1}`); got != "[1]" || len(b.rejected) != 1 ||
		!strings.Contains(b.rejected[0].Error(), "allows 1048576 bytes") {
		t.Errorf("got %s and the errors %v", got, b.rejected)
	}
}

func TestSummariesFit(t *testing.T) {
	for _, c := range []struct {
		was, is Field
		want    Fit
	}{
		{
			Field{Function: "percentile", Type: "int", Parameter: "50"},
			Field{Function: "percentile", Type: "decimal", Parameter: "99"}, Always,
		},
		{Field{Function: "collect", Parameter: "5"}, Field{Function: "collect", Parameter: "3"}, Always},
		{Field{Function: "collect", Parameter: "3"}, Field{Function: "collect", Parameter: "5"}, Never},
		{Field{Function: "stddev", Type: "int"}, Field{Function: "stddev", Type: "float"}, Always},
		{Field{Function: "stddev", Type: "float"}, Field{Function: "stddev", Type: "decimal"}, Never},
		{Field{Function: "approx_distinct", Type: "int"}, Field{Function: "approx_distinct", Type: "string"}, Never},
	} {
		if got := c.was.Fits(c.is); got != c.want {
			t.Errorf("%+v to %+v: %v, want %v", c.was, c.is, got, c.want)
		}
	}
}
