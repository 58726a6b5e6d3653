package topology

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/topology/verb"
)

// The names in this pipeline mislead: a branch is called time, an operator is called sink, and a sink
// has the name of an operator.
func TestOwnersAndRoles(t *testing.T) {
	spec := exactSpec()
	spec.Sources = append(spec.Sources, SourceSpec{Name: "plain", Topic: "plain", Format: "json"})
	spec.Operators = []OperatorSpec{
		{Name: "sink", From: []string{"in"}, Args: []verb.Arg{section("route", "time", "a > 1")}},
		{
			Name: "n", From: []string{"sink", "sink.time"}, Key: "a",
			Args: spectest.Aggregate("c", "count()"), Table: "true",
		},
		{Name: "j", From: []string{"in"}, Key: "a", Args: []verb.Arg{section("join", "with", "n")}},
		{Name: "m", From: []string{"in"}, Args: spectest.Map("a", "a"), OnError: "dead_letter", DeadLetter: "dead"},
	}
	spec.Sinks = []SinkSpec{
		{Name: "n", Topic: "out", From: []string{"n"}},
		{Name: "m", Topic: "out", From: []string{"m"}, Key: "a"},
		{Name: "copy", Topic: "out", From: []string{"plain"}},
	}
	var got strings.Builder
	for _, s := range plan(t, spec, Partitions{"in": 1, "plain": 1, "out": 1, "dead": 1}, 1).Steps {
		fmt.Fprintf(&got, "\n%s: %s of %s %s", s.Name, s.Role, s.Owner.Kind, s.Owner.Name)
	}
	const want = `
in.time: time of source in
sink: verb of operator sink
sink.main: main of operator sink
sink.time: branch of operator sink
n.from.sink: input of operator n
n.from.sink.time: input of operator n
n.key: key of operator n
n.order: order of operator n
n: verb of operator n
n.rows: rows of operator n
j.left: side of operator j
j.right: side of operator j
j: verb of operator j
m: verb of operator m
sink.n.changes: changes of sink n
n.encode: encode of sink n
m.key: key of sink m
m.encode: encode of sink m
plain.validate: validate of source plain
m.key.reject: reject of sink m
m.encode.reject: reject of sink m`
	if got.String() != want {
		t.Errorf("got:%s\nwant:%s", &got, want)
	}
}
