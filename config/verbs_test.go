package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// nestedVerbs adds a verb with nested sections and a required option.
func nestedVerbs(t *testing.T) *topology.Registry {
	t.Helper()
	verbs, err := topology.NewRegistry(verb.Verb{
		Property: verb.Property{Name: "best", Form: verb.Section, Doc: "Best.", Keys: []verb.Property{
			{Name: "by", Form: verb.Strings, Doc: "Expressions."},
			{
				Name: "ties", Form: verb.Section, Doc: "Ties.",
				Keys: []verb.Property{{Name: "keep", Enum: []string{"all", "one"}, Doc: "Keep."}},
			},
		}},
		Options: []verb.Property{{Name: "span", Form: verb.Section, Required: true, Doc: "Span.", Keys: []verb.Property{
			{Name: "size", Required: true, Doc: "Size."},
		}}},
		Compile: func(c *verb.Compiler) verb.Compiled {
			for _, by := range c.Args.Get("best").Get("by").Items {
				c.Expression(by)
			}
			if span := c.Args.Get("span"); span.Given() {
				c.Duration(span.Get("size"), time.Second)
			}
			return verb.Compiled{
				PassesValues: true, New: func(ctx *verb.Context) (verb.Operator, error) { return ctx.Each(step.Keep{}), nil },
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	return verbs
}

func TestAVerbDrivesParsingAndTheSchema(t *testing.T) {
	verbs := nestedVerbs(t)
	schema := schemaWith(t, verbs)
	for _, c := range []struct {
		operator, want string
		schemaAccepts  bool
	}{
		{
			"best: {by: [key, value], ties: {keep: all}}, span: {size: 1h}",
			"best by: {key, value}, ties: {keep: all}; span: {size: 1h}", true,
		},
		{"best: {}, span: {size: 1h}", "best; span: {size: 1h}", true},
		{"best: {by: [key, valu]}, span: {size: 1h}", ":6:34: operators.x.best.by[1]: unknown name valu", true},
		{"best: {}, span: {size: 1}", `operators.x.span.size: "1" is not a duration`, true},
		{
			"best: {ties: {keep: al}}, span: {size: 1h}",
			`operators.x.best.ties.keep: "al" is not a valid value, did you mean all?`, false,
		},
		{"best: {ties: {kep: all}}, span: {size: 1h}", "operators.x.best.ties.kep: unknown key, did you mean keep?", false},
		{"best: 3, span: {size: 1h}", "operators.x.best: holds a single value", false},
		{"best: {}, span: {}", "operators.x.span.size: is missing", false},
		{"best: {}", "operators.x.span: is missing", false},
		{"filter: 'true', span: {size: 1h}", "operators.x.span: is not an option of filter, expected it beside best", true},
		{"filter: 'true', best: {}, span: {size: 1h}", "best and filter", false},
	} {
		text := "version: 1\njob: j\nsources: {in: {topic: a}}\nsinks: {out: {from: x, topic: b}}\noperators:\n" +
			"  x: {from: in, " + c.operator + "}\n"
		file := filepath.Join(t.TempDir(), "p.yaml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var got string
		if loaded, err := Load(Options{File: file, Verbs: verbs}); err != nil {
			got = err.Error()
		} else {
			got = loaded.Graph.Operators[0].Does
		}
		if !strings.Contains(got, c.want) || strings.Count(got, "operators.x") > 1 {
			t.Errorf("%s: got %q, want only %q", c.operator, got, c.want)
		}
		if err := againstSchema(schema, []byte(text)); (err == nil) != c.schemaAccepts {
			t.Errorf("%s: the schema gives %v", c.operator, err)
		}
	}
}

func TestAVerbDrivesTheReference(t *testing.T) {
	if want := "| `operators.NAME.best.ties.keep` | `all`, `one` | Keep. |"; !strings.Contains(
		ReferenceWith(nestedVerbs(t)), want) {
		t.Errorf("the reference lacks %s", want)
	}
}

// The description of an operator is part of the stored plan and of the revision.
func TestTheOrderAndTheEmptyOptionsOfAnOperatorChangeNoPlan(t *testing.T) {
	planOf := func(keys string) string {
		return parse(t, `{version: 1, job: j, sources: {in: {topic: a, format: json, time: {disorder: 1s}}},
  operators: {x: {from: in, key: k, `+keys+`}}, sinks: {out: {from: x, topic: b}}}`).Graph.Blueprint().Text()
	}
	want := planOf("aggregate: {n: count()}, emit: on_checkpoint, ttl: 1h, order: arrival")
	got := planOf(`order: arrival, ttl: 1h, filter: "", emit: on_checkpoint, map: {}, aggregate: {n: count()}`)
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
