package topology

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

type onceState struct{ Keys verb.Keys }

func (s *onceState) Tables() []verb.TableSpec { return []verb.TableSpec{{Name: "seen", Keys: s.Keys}} }

// once returns a verb that passes the first record of each key. It sets no optional field, and
// edit may change what it compiles.
func once(edit func(*verb.Compiled)) verb.Verb {
	return verb.Verb{
		Property: verb.Property{Name: "once", Form: verb.Section, Doc: "Once.", Keys: []verb.Property{
			{Name: "by", Doc: "Expression."}, {Name: "note", Changeable: true, Doc: "Note."},
		}},
		NewState: func() verb.State { return new(onceState) },
		Compile: func(c *verb.Compiler) verb.Compiled {
			var by verb.Expression
			if arg := c.Args.Get("once").Get("by"); arg.Given() {
				by = c.Expression(arg)
			}
			compiled := verb.Compiled{PassesValues: true, State: &onceState{}}
			compiled.New = func(ctx *verb.Context) (verb.Operator, error) { return newOnce(ctx, by) }
			if edit != nil {
				edit(&compiled)
			}
			return compiled
		},
	}
}

// newOnce has the defect of a composite key in a table of record keys if by is given.
func newOnce(ctx *verb.Context, by verb.Expression) (verb.Operator, error) {
	seen, err := ctx.Table("seen")
	return ctx.Each(verb.Func(func(_ *record.Batch, r *record.Record) (bool, error) {
		key := r.Key
		if by != nil {
			key = verb.AppendKey(nil, key, []byte("suffix"))
		}
		_, found, err := seen.Upsert(ctx.Group(r), key, 1)
		return !found, err
	})), err
}

func onceSpec(key string, keysAndValues ...string) OperatorSpec {
	section := verb.Arg{Name: "once"}
	for pair := range slices.Chunk(keysAndValues, 2) {
		section.Items = append(section.Items, verb.Arg{Name: pair[0], Text: pair[1]})
	}
	return OperatorSpec{Key: key, Args: []verb.Arg{section}}
}

func compileWith(t *testing.T, v verb.Verb, operators ...OperatorSpec) (*Graph, []Fault) {
	t.Helper()
	verbs, err := NewRegistry(v)
	if err != nil {
		t.Fatal(err)
	}
	spec := linear(nil, operators...)
	spec.Sources[0].OnError, spec.Sources[0].DeadLetter = "drop", "" // dead letters turn pruning off
	return verbs.Compile(spec)
}

func graphWith(t *testing.T, v verb.Verb, operators ...OperatorSpec) *Graph {
	t.Helper()
	g, faults := compileWith(t, v, operators...)
	if g == nil {
		t.Fatal(faults)
	}
	return g
}

func runnerOf(t *testing.T, g *Graph) *runner {
	t.Helper()
	p, err := NewPlan(g, linearTopics, 1)
	if err != nil {
		t.Fatal(err)
	}
	return newRunner(t, p)
}

func valuesOf(t *testing.T, r *runner, values ...string) (out []string) {
	t.Helper()
	for _, v := range values {
		if err := r.feed(0, 0, "k", v); err != nil {
			t.Fatal(err)
		}
	}
	for _, w := range r.written[0] {
		out = append(out, string(w.Value))
	}
	return out
}

func TestRegistryRefusesIncompleteVerbs(t *testing.T) {
	for want, edit := range map[string]func(*verb.Verb){
		"Compile function is missing":       func(v *verb.Verb) { v.Compile = nil },
		`"Once" is not a valid key`:         func(v *verb.Verb) { v.Name = "Once" },
		"in once: key by has no Doc":        func(v *verb.Verb) { v.Keys[0].Doc = "" },
		"key by is declared twice":          func(v *verb.Verb) { v.Keys[1].Name = "by" },
		"requires the form Section":         func(v *verb.Verb) { v.Form = verb.Map },
		"requires the form String":          func(v *verb.Verb) { v.Enum = []string{"a"} },
		"filter belongs to the verb filter": func(v *verb.Verb) { v.Name = "filter" },
		"ttl belongs to the verb merge":     func(v *verb.Verb) { v.Options = []verb.Property{{Name: "ttl", Doc: "Other."}} },
		"every operator has the key from":   func(v *verb.Verb) { v.Name = "from" },
	} {
		v := once(nil)
		edit(&v)
		if _, err := NewRegistry(v); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
	shared := once(nil)
	shared.Options = (*dag.Registry)(nil).Find("aggregate").Options
	if _, err := NewRegistry(shared); err != nil {
		t.Errorf("identical options: %v", err)
	}
}

func TestAnAddedVerbKeepsItsOwnOptionOrder(t *testing.T) {
	v := once(nil)
	v.Options = []verb.Property{{Name: "order", Form: verb.Strings, Doc: "Other."}}
	r, err := NewRegistry(v)
	if err != nil || !slices.Equal(r.inner().Names("order"), []string{v.Name}) {
		t.Errorf("order belongs to %v, %v", r.inner().Names("order"), err)
	}
}

type hiddenState struct {
	onceState
	size int
}

func TestCompileRefusesIncompleteOperators(t *testing.T) {
	undecodable, hidden := once(nil), once(func(c *verb.Compiled) { c.State = &hiddenState{size: 1} })
	undecodable.NewState, hidden.NewState = nil, func() verb.State { return new(hiddenState) }
	for want, v := range map[string]verb.Verb{
		"no New function":         once(func(c *verb.Compiled) { c.New = nil }),
		"PassesValues and Output": once(func(c *verb.Compiled) { c.PassesValues = false }),
		"needs Columns": once(func(c *verb.Compiled) {
			c.PassesValues, c.Output = false, &verb.Output{Format: format.Row}
		}),
		"no Merge function":    once(func(c *verb.Compiled) { c.State = &onceState{verb.GroupKey} }),
		"no NewState function": undecodable,
		"with exported fields": hidden,
	} {
		if _, faults := compileWith(t, v, onceSpec("key")); len(faults) != 1 || !strings.Contains(faults[0].Message, want) {
			t.Errorf("got %v, want one error with %q", faults, want)
		}
	}
	if _, faults := compileWith(t, once(nil), onceSpec("")); len(faults) != 1 || faults[0].Path != "operators.op0.key" {
		t.Errorf("state without a key: %v", faults)
	}
}

func TestChangesOfAVerbWithState(t *testing.T) {
	before, err := ParseBlueprint([]byte(graphWith(t, once(nil), onceSpec("a", "by", "b", "note", "x")).
		Blueprint().Text()))
	if err != nil {
		t.Fatal(err)
	}
	composite := once(func(c *verb.Compiled) { c.State = &onceState{verb.CompositeKeys} })
	upstream := linear(nil, OperatorSpec{Args: spectest.Map("a", "a", "b", "b")}, onceSpec("a", "by", "b"))
	upstream.Operators[0].Name, upstream.Operators[1].From, upstream.Operators[1].Previously =
		"first", []string{"first"}, "op0"
	verbs, _ := NewRegistry(once(nil))
	reshaped, _ := verbs.Compile(upstream)
	for want, now := range map[string]*Graph{
		"kept":                                    graphWith(t, once(nil), onceSpec("a", "by", "b", "note", "y")),
		"incompatible, its state is":              graphWith(t, once(nil), onceSpec("c", "by", "b")),
		`once.by was "b" and is now "c"`:          graphWith(t, once(nil), onceSpec("a", "by", "c")),
		`once.by was "b" and is now absent`:       graphWith(t, once(nil), onceSpec("a")),
		`Keys was "0" and is now "1"`:             graphWith(t, composite, onceSpec("a", "by", "b")),
		`the input was "json values"`:             reshaped,
		"it is now a running aggregation":         graphWith(t, once(nil), OperatorSpec{Key: "a", Args: countAll}),
		"verb once, which this binary does not":   compile(t, linear(nil, OperatorSpec{Key: "a", Args: countAll})),
		"dropped, operator op0 has state of":      compile(t, linear(nil, OperatorSpec{Args: spectest.Filter("true")})),
		"dropped, operator op0 has state of the ": compile(t, linear(nil)),
	} {
		list := Compare(before, now.Blueprint(), func(string) bool { return false })
		got := list[len(list)-1]
		if c := got.Changes[0]; !strings.Contains(c.String(), want) || c.Loses != (want != "kept") || got.Empty != c.Loses {
			t.Errorf("got %+v, want %q", got, want)
		}
		if got.KeyChanged != strings.HasPrefix(want, "incompatible") {
			t.Errorf("%s: KeyChanged is %v", want, got.KeyChanged)
		}
	}
	var unknown *blueprint.UnknownVerbError
	if _, err := compile(t, linear(nil)).StoredState(&before.Operators[0]); !errors.As(err, &unknown) {
		t.Errorf("state of an unknown verb: %v", err)
	}
}

func TestAMisplacedKeyFailsDespiteOnError(t *testing.T) {
	err := runnerOf(t, graphWith(t, once(nil), onceSpec("key", "by", "b"))).feed(0, 0, "k", "{}")
	if err == nil || !strings.Contains(err.Error(), "verb.CompositeKeys") {
		t.Errorf("a composite key in a table of record keys: %v", err)
	}
	r := runnerOf(t, graphWith(t, once(nil), onceSpec("key")))
	if err := r.feed(0, 0, "", "{}"); err != nil || r.dropped != 1 {
		t.Errorf("a record without a key: %v, %d dropped", err, r.dropped)
	}
}

func TestColumnsReachAndPassAVerb(t *testing.T) {
	last := OperatorSpec{Key: "key", Args: spectest.Aggregate("text", "last(a)")}
	onlyExpressions := once(func(c *verb.Compiled) { c.OnlyExpressions = true })
	for _, v := range []verb.Verb{once(nil), onlyExpressions} {
		got := valuesOf(t, runnerOf(t, graphWith(t, v, last, onceSpec("key"))), `{"a":"x"}`)
		if !slices.Equal(got, []string{`{"text":"x"}`}) {
			t.Errorf("got %q", got)
		}
	}
	constant := OperatorSpec{Args: spectest.MapValue("1")}
	for unread, v := range map[bool]verb.Verb{false: once(nil), true: onlyExpressions} {
		if got := graphWith(t, v, last, onceSpec("key"), constant).Operators[0].Out.Fields.Columns[0].Unread; got != unread {
			t.Errorf("Unread is %v, want %v", got, unread)
		}
	}
}

func TestJSONIsValidatedBeforeAVerb(t *testing.T) {
	ownLoop := once(func(c *verb.Compiled) {
		c.New = func(ctx *verb.Context) (verb.Operator, error) { return step.NewEach(step.Keep{}, ctx.Reject), nil }
	})
	onlyExpressions := once(func(c *verb.Compiled) { c.OnlyExpressions = true })
	for _, v := range []verb.Verb{once(nil), onlyExpressions, ownLoop} {
		for _, after := range [][]OperatorSpec{nil, {{Args: spectest.Filter("a == 1")}}} {
			g := graphWith(t, v, append([]OperatorSpec{onceSpec("key")}, after...)...)
			if got := valuesOf(t, runnerOf(t, g), `{"a":`, `{"a":1}`); !slices.Equal(got, []string{`{"a":1}`}) {
				t.Errorf("got %q, want only the valid record", got)
			}
		}
	}
}

func TestExpressionsOfAVerbGetWarnings(t *testing.T) {
	o := onceSpec("key", "by", "string(now()) + amout")
	g := graphWith(t, once(func(c *verb.Compiled) { c.State = &onceState{verb.CompositeKeys} }), o)
	if w := Lint(linear(nil, o), g, LintOptions{}); len(w) != 1 || w[0].Path != "operators.op0.once.by" {
		t.Errorf("warnings: %v", w)
	}
	valuesOf(t, runnerOf(t, g), `{"amount":1}`)
	if unseen := g.UnseenFields(); len(unseen) != 1 || !strings.Contains(unseen[0], `did you mean "amount"`) {
		t.Errorf("unseen fields: %q", unseen)
	}
}

func TestLineageOfAVerbWithoutOrigins(t *testing.T) {
	rows := once(func(c *verb.Compiled) {
		c.PassesValues, c.State = false, nil
		c.Output = &verb.Output{Format: format.Row, Columns: []verb.Column{{Name: "id", Type: row.String}}}
	})
	pipeline := func(field, by string) *Graph {
		return graphWith(t, rows, OperatorSpec{Args: spectest.Map("x", field)}, onceSpec("", "by", by),
			OperatorSpec{Key: "id", Args: countAll})
	}
	g := pipeline("a", "x")
	for _, changed := range []*Graph{pipeline("b", "x"), pipeline("a", "x + 1")} {
		if got := Compare(g.Blueprint(), changed.Blueprint(), func(string) bool { return false })[2]; !got.KeyChanged {
			t.Errorf("a changed key is not detected: %+v", got)
		}
	}
	var sources []string
	for _, p := range g.inner().KeySources(&g.inner().Operators[2]) {
		sources = dag.AppendNew(sources, p.Source())
	}
	slices.Sort(sources)
	if !slices.Equal(sources, []string{"a", "x"}) {
		t.Errorf("the key derives from %q", sources)
	}
}

func TestAVerbRecordsItsKeyForm(t *testing.T) {
	v := once(nil)
	stored := runnerOf(t, graphWith(t, v, onceSpec("key"))).plan.Blueprint()
	if form := stored.Operators[0].KeyForm; form != blueprint.CanonicalKeyForm {
		t.Errorf("key form %d", form)
	}
}
