package topology

import (
	"strings"
	"testing"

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
		Job:       "job",
		Sources:   []SourceSpec{{Name: "in", Topic: "in", Format: "json", Time: section("time", "from", "at", "disorder", "5s", "idle", "never")}},
		Operators: []OperatorSpec{{Name: "n", From: []string{"in"}, Key: "page", Aggregate: []NamedText{{"views", "count()"}}}},
		Sinks:     []SinkSpec{{Name: "out", Topic: "out", From: []string{"n"}}},
	}
}

func TestExceptions(t *testing.T) {
	for want, edit := range map[string]func(*Spec){
		"": func(*Spec) {},
		"idleness sources.in.time.idle, wall_clock_guard sources.in.time.ahead": func(s *Spec) { s.Sources[0].Time = section("time", "disorder", "5s") },
		"now operators.n.aggregate.views":                                       func(s *Spec) { s.Operators[0].Aggregate[0].Text = "last(string(now()))" },
		"now operators.n.key, now sinks.out.key":                                func(s *Spec) { s.Operators[0].Key, s.Sinks[0].Key = "string(now())", "string(now())" },
		"processing_time_ttl operators.n.ttl_time":                              func(s *Spec) { s.Operators[0].TTL, s.Operators[0].TTLTime = "1h", "processing" },
		"emit_on_checkpoint operators.n.emit":                                   func(s *Spec) { s.Operators[0].Emit = "on_checkpoint" },
		"arrival_order operators.n.order":                                       func(s *Spec) { s.Operators[0].Args = []verb.Arg{{Name: "order", Text: "arrival"}} },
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
	for _, c := range []struct {
		join  verb.Arg
		table bool
		want  string
	}{
		{section("join", "with", "t"), false, "latest_join operators.j.join.at"},
		{section("join", "with", "t", "at", "as_of"), false, ""},
		{section("join", "with", "t", "between", ""), false, ""},
		{section("join", "with", "t"), true, ""},
	} {
		var list exceptions
		node := OperatorNode{Name: "j"}
		node.In.Timed, node.In.Table = true, c.table
		if list.operator(&node, &OperatorSpec{Args: []verb.Arg{c.join}}); exceptionPaths(list) != c.want {
			t.Errorf("%v: got %q, want %q", c.join, exceptionPaths(list), c.want)
		}
	}
}
