package topology

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// linear returns a pipeline from a JSON source with dead letters through the operators, which are
// called op0, op1 and so on, to a sink.
func linear(fields []NamedText, operators ...OperatorSpec) Spec {
	spec := Spec{
		Job: "j", Sources: []SourceSpec{
			{Name: "in", Topic: "in", Format: "json", Fields: fields, OnError: "dead_letter", DeadLetter: "dead"},
		},
	}
	from := "in"
	for i, o := range operators {
		o.Name, o.From = fmt.Sprint("op", i), []string{from}
		spec.Operators, from = append(spec.Operators, o), o.Name
	}
	spec.Sinks = []SinkSpec{{Name: "out", Topic: "out", From: []string{from}}}
	return spec
}

var linearTopics = Partitions{"in": 1, "out": 1, "dead": 1}

// results feeds values with the key k, and returns the output as key=value and the dead letters' errors.
func (r *runner) results(values ...string) (out, dead []string) {
	clear(r.written)
	for _, v := range values {
		if err := r.feed(0, 0, "k", v); err != nil {
			r.t.Fatalf("%s: %v", v, err)
		}
	}
	for i, o := range r.plan.Outputs {
		for _, w := range r.written[i] {
			if o.DeadLetter {
				dead = append(dead, headers(w)["weir.error"])
				continue
			}
			out = append(out, fmt.Sprintf("%s=%s", w.Key, w.Value))
		}
	}
	return out, dead
}

var countAll = spectest.Aggregate("n", "count()")

func TestInvalidJSONIsRejectedOnEveryWay(t *testing.T) {
	fields := []NamedText{{Name: "a", Text: "int"}}
	mapA := OperatorSpec{Args: spectest.Map("a", "a")}
	keyedSink := linear(fields)
	keyedSink.Sinks[0].Key = "topic"
	for name, spec := range map[string]Spec{
		"copy":                    linear(fields),
		"copy with a new key":     keyedSink,
		"filter on the key":       linear(fields, OperatorSpec{Args: spectest.Filter(`key == "k"`)}),
		"filter that is decided":  linear(fields, OperatorSpec{Args: spectest.Filter(`key == "k" or a > 0`)}),
		"filter on the key, map":  linear(fields, OperatorSpec{Args: spectest.Filter(`key == "k"`)}, mapA),
		"constant map":            linear(fields, OperatorSpec{Args: spectest.MapValue("1")}),
		"whole value":             linear(fields, OperatorSpec{Args: spectest.MapValue("value")}),
		"flat_map":                linear(fields, OperatorSpec{Args: spectest.FlatMap("[key]")}),
		"count":                   linear(fields, OperatorSpec{Key: "key", Args: countAll}),
		"count by topic with ttl": linear(fields, OperatorSpec{Key: "topic", Args: spectest.With(countAll, "ttl", "1h")}),
		"sum by topic":            linear(fields, OperatorSpec{Key: "topic", Args: spectest.Aggregate("s", "sum(a)")}),
	} {
		r := newRunner(t, plan(t, spec, linearTopics, 2))
		for value, want := range map[string]string{
			"not json": "at byte 0", `{"a":1,"b":"\q"}`: "at byte 12", "{\"a\":1,\"b\":\"\xfc\"}": "UTF-8",
			` [{"a":1}]`: "object at byte 1, found an array",
			"null":       "found null", "\x00\x00\x00\x00\x07{\"a\":1}": "Schema Registry",
		} {
			if out, dead := r.results(value); len(out) != 0 || len(dead) != 1 || !strings.Contains(dead[0], want) {
				t.Errorf("%s: %q gave %q and the errors %q, want one with %q", name, value, out, dead, want)
			}
		}
		if out, dead := r.results("\ufeff{\"a\":1}"); len(out) != 1 || strings.Contains(out[0], "\ufeff") || len(dead) != 0 {
			t.Errorf("%s: a byte order mark gave %q and the errors %q", name, out, dead)
		}
		if _, dead := r.results(""); len(dead) != 0 {
			t.Errorf("%s: a tombstone gave the errors %q", name, dead)
		}
	}
	r := newRunner(t, plan(t, linear(nil, OperatorSpec{Args: spectest.Filter(`key != "k"`)}, mapA), linearTopics, 1))
	if _, dead := r.results("not json", "[]", "{}"); len(dead) != 1 {
		t.Errorf("of the records that a filter drops, %d were rejected, want 1", len(dead))
	}
}

func TestOnlyValuesOfTheSourceMustBeObjects(t *testing.T) {
	spec := linear([]NamedText{{Name: "l", Text: "any"}},
		OperatorSpec{Args: spectest.FlatMap("l")}, OperatorSpec{Args: spectest.Filter("true")})
	spec.Operators[1].From = []string{"op0", "in"}
	out, dead := newRunner(t, plan(t, spec, linearTopics, 1)).results(`{"l":[1.50]}`)
	slices.Sort(out)
	if fmt.Sprint(out) != `[k=1.50 k={"l":[1.50]}]` || len(dead) != 0 {
		t.Errorf("got %q and the errors %q", out, dead)
	}
}

// TestValidationAddsNoPass counts the steps of a pipeline that scan every record.
func TestValidationAddsNoPass(t *testing.T) {
	byKey, sum := OperatorSpec{Args: spectest.Filter(`key != ""`)}, spectest.Aggregate("s", "sum(a)")
	for i, operators := range [][]OperatorSpec{
		{byKey}, {byKey, byKey}, {byKey, byKey, {Args: spectest.Filter("a > 0")}}, {{Args: spectest.Filter("a > 0")}, byKey},
		{byKey, {Key: "a", Args: countAll}},
		{{Key: "topic", Args: sum}}, {{Key: "topic", Args: countAll}},
		{{Key: "topic", Args: spectest.Filter("true")}, {Key: "key", Args: sum}},
	} {
		g, passes := compile(t, linear(nil, operators...)), 0
		for i := range g.Operators {
			o := &g.inner().Operators[i]
			key, verb := o.KeyValidation, o.VerbValidation
			if o.Key != nil && (key == dag.ValidateAll || o.Key.Scope.ReadsValue()) {
				passes++
			}
			if verb == dag.ValidateAll || o.Scope.ReadsValue() {
				passes++
			}
		}
		if passes != 1 {
			t.Errorf("pipeline %d scans each record %d times", i, passes)
		}
	}
}

func TestOnlyCopiesOfJSONGetAStep(t *testing.T) {
	spec := linear(nil)
	spec.Sinks = append(spec.Sinks, SinkSpec{Name: "again", Topic: "again", From: []string{"in"}})
	topics := Partitions{"in": 1, "out": 1, "again": 1, "dead": 1}
	if steps := plan(t, spec, topics, 1).Steps; len(steps) != 1 {
		t.Errorf("two copies of a JSON source have %d steps, want 1", len(steps))
	}
	if basic, err := NewBasicPlan(compile(t, spec), topics, 1, 0); err != nil || len(basic.Steps) != 0 {
		t.Errorf("the basic plan has steps, or fails: %v", err)
	}
	spec.Sources[0].Format = "raw"
	if steps := plan(t, spec, topics, 1).Steps; len(steps) != 0 {
		t.Errorf("raw copies have %d steps", len(steps))
	}
}

func TestUnseenFields(t *testing.T) {
	for _, c := range []struct {
		operator     OperatorSpec
		values, want []string
	}{
		{OperatorSpec{Args: spectest.Filter("amout == 1")}, nil, nil},
		{
			OperatorSpec{Args: spectest.Filter("amout == 1")}, []string{`{"amount":1}`, "", "bad", "{}"}, []string{
				`operators.op0: no record of 2 has had the field amout; it reads as null, did you mean "amount"?`,
			},
		},
		{
			OperatorSpec{Args: spectest.Filter("(amount ?? amount_cents) == 1")}, []string{`{"amount_cents":1}`},
			[]string{`the job also reads "amount_cents"; if the field was renamed, keep both`},
		},
		{OperatorSpec{Args: spectest.Filter("amount == 1")}, []string{"{}", `{"amount":null}`}, nil},
		{
			OperatorSpec{Args: spectest.Filter("amount > 0 || true")}, []string{`{"schema":{},"payload":{"amount":1}}`},
			[]string{"Kafka Connect envelope: read payload.amount"},
		},
		{
			OperatorSpec{Args: spectest.Filter(`let x = decimal(a); x > len(key) and value?.topic == nil`)}, []string{`{"a":1}`},
			[]string{"the field topic;"},
		},
		{
			OperatorSpec{
				Key: "id ?? 1", Args: spectest.Aggregate("l", "last(id)", "m", "max(v)"),
			}, []string{"{}"}, []string{"the field id;", "the field v;"},
		},
		{OperatorSpec{Args: spectest.Filter("a == 1")}, slices.Repeat([]string{"{}"}, 2500), []string{"no record of 2048 "}},
	} {
		g := compile(t, linear(nil, c.operator))
		p, err := NewPlan(g, linearTopics, 2)
		if err != nil {
			t.Fatal(err)
		}
		var reader sync.WaitGroup
		reader.Go(func() { g.UnseenFields() }) // for the race detector
		newRunner(t, p).results(c.values...)
		reader.Wait()
		if got := g.UnseenFields(); !slices.EqualFunc(got, c.want, strings.Contains) {
			t.Errorf("%+v: %q, want %q", c.operator, got, c.want)
		}
	}
}
