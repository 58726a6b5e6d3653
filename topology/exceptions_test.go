package topology

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/topology/verb"
)

func exceptionPaths(list []Exception) string {
	var found []string
	for _, e := range list {
		found = append(found, e.Kind+" "+e.Path)
	}
	return strings.Join(found, ", ")
}

func exactSpec() Spec {
	return Spec{
		Job: "job",
		Sources: []SourceSpec{
			{Name: "in", Topic: "in", Format: "json", Time: section("time", "from", "at", "disorder", "5s", "idle", "never")},
		},
		Operators: []OperatorSpec{
			{Name: "n", From: []string{"in"}, Key: "page", Args: spectest.Aggregate("views", "count()")},
		},
		Sinks: []SinkSpec{{Name: "out", Topic: "out", From: []string{"n"}}},
	}
}

func TestExceptions(t *testing.T) {
	for want, edit := range map[string]func(*Spec){
		"": func(*Spec) {},
		"idleness sources.in.time.idle, wall_clock_guard sources.in.time.ahead": func(s *Spec) {
			s.Sources[0].Time = section("time", "disorder", "5s")
		},
		"now operators.n.aggregate.views": func(s *Spec) {
			s.Operators[0].Args[0].Items[0].Text = "last(string(now()))"
		},
		"now operators.n.key, now sinks.out.key": func(s *Spec) {
			s.Operators[0].Key, s.Sinks[0].Key = "string(now())", "string(now())"
		},
		"processing_time_ttl operators.n.ttl_time": withOptions(0, "ttl", "1h", "ttl_time", "processing"),
		"emit_on_checkpoint operators.n.emit":      withOptions(0, "emit", "on_checkpoint"),
		"arrival_order operators.n.order":          withOptions(0, "order", "arrival"),
		"table_without_time sources.t.table, input_without_time operators.n": func(s *Spec) {
			s.Sources[0].Time = verb.Arg{}
			s.Sources = append(s.Sources, SourceSpec{Name: "t", Topic: "t", Table: "true"})
			s.Sinks = append(s.Sinks, SinkSpec{Name: "copy", Topic: "copy", From: []string{"t"}})
		},
	} {
		spec := exactSpec()
		edit(&spec)
		if list := compile(t, spec).Exceptions(spec); list == nil || exceptionPaths(list) != want {
			t.Errorf("got %q, want %q", exceptionPaths(list), want)
		}
	}
	if list := compile(t, countSpec()).Exceptions(countSpec()); list != nil {
		t.Errorf("a pipeline without time and tables has %v", list)
	}
}

func TestOnlyLatestJoinsAreExceptions(t *testing.T) {
	interval := section("join", "with", "in", "key", "string(now())")
	interval.Items = append(interval.Items, verb.Arg{Name: "between", Items: []verb.Arg{{Text: "0s"}, {Text: "1s"}}})
	for _, c := range []struct {
		join       verb.Arg
		from, want string
	}{
		{section("join", "with", "t"), "in", "latest_join operators.n.join.at"},
		{section("join", "with", "t", "at", "latest"), "in", "latest_join operators.n.join.at"},
		{section("join", "with", "t", "at", "as_of"), "in", ""},
		{section("join", "with", "t"), "t", ""},
		{interval, "in", "now operators.n.join.key"},
	} {
		spec := exactSpec()
		spec.Sources[0].OnLate = "drop"
		spec.Sources = append(spec.Sources, SourceSpec{
			Name: "t", Topic: "t", Format: "json", Table: "true", Time: spec.Sources[0].Time,
		})
		spec.Operators[0] = OperatorSpec{Name: "n", From: []string{c.from}, Key: "key", Args: []verb.Arg{c.join}}
		if got := exceptionPaths(compile(t, spec).Exceptions(spec)); got != c.want {
			t.Errorf("%v: got %q, want %q", c.join, got, c.want)
		}
	}
}
