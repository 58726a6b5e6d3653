package topology

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/topology/verb"
)

// chained is what each sink of a pipeline writes, as key=value, for records of one JSON source and
// a barrier behind them.
func chained(t *testing.T, operators []OperatorSpec, values ...string) map[string][]string {
	t.Helper()
	spec := Spec{Job: "j", Sources: []SourceSpec{{Name: "in", Topic: "in", Format: "json"}}, Operators: operators}
	partitions := Partitions{"in": 1}
	for _, o := range operators {
		if o.DeadLetter != "" {
			partitions[o.DeadLetter] = 1
		}
	}
	last := operators[len(operators)-1].Name
	spec.Sinks, partitions["out"] = []SinkSpec{{Name: "out", Topic: "out", From: []string{last}}}, 1
	p := plan(t, spec, partitions, 2)
	r := newRunner(t, p)
	for i, v := range values {
		if err := r.feed(0, 0, fmt.Sprint("k", i), v); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.barrier(1); err != nil {
		t.Fatal(err)
	}
	out := map[string][]string{}
	for i, o := range p.Outputs {
		for _, w := range r.written[i] {
			out[o.Topic] = append(out[o.Topic], fmt.Sprintf("%s=%s", w.Key, w.Value))
		}
	}
	return out
}

const usersOfCountries = `{"user":"ann","country":"de"} {"user":"bob","country":"de"} {"user":"ann","country":"de"}`

// perUser keeps the country of each user.
var perUser = OperatorSpec{
	Name: "per_user", From: []string{"in"}, Key: "user",
	Args: spectest.Aggregate("country", "last(country)", "n", "count()"),
}

// TestANewKeyTakesTheNameOfTheOldOne: what was called user is the country now, and would be counted in its place.
func TestANewKeyTakesTheNameOfTheOldOne(t *testing.T) {
	perCountry := OperatorSpec{
		Name: "per_country", From: []string{"per_user"}, Key: "country",
		Args: spectest.Aggregate("users", "count_distinct(user)"),
	}
	_, faults := Compile(Spec{
		Job: "j", Sources: []SourceSpec{{Name: "in", Topic: "in", Format: "json"}},
		Operators: []OperatorSpec{perUser, perCountry},
		Sinks:     []SinkSpec{{Name: "out", Topic: "out", From: []string{"per_country"}}},
	})
	if len(faults) != 1 || faults[0].Path != "operators.per_country.aggregate.users" ||
		!strings.Contains(faults[0].Message, "unknown name user") {
		t.Errorf("faults: %v", faults)
	}
	named := OperatorSpec{
		Name: "named", From: []string{"per_user"},
		Args: spectest.Map("user", "user", "country", "country"),
	}
	perCountry.From = []string{"named"}
	got := chained(t, []OperatorSpec{perUser, named, perCountry}, strings.Fields(usersOfCountries)...)["out"]
	if want := []string{`de={"users":1}`, `de={"users":2}`, `de={"users":2}`}; !slices.Equal(got, want) {
		t.Errorf("%s, want %s", got, want)
	}
}

// TestMembersOfElements are not the key, whatever that was called.
func TestMembersOfElements(t *testing.T) {
	got := chained(t, []OperatorSpec{
		{Name: "orders", From: []string{"in"}, Key: "id", Args: spectest.Aggregate("items", "last(items)")},
		{Name: "each", From: []string{"orders"}, Args: spectest.FlatMap("items")},
		{Name: "ids", From: []string{"each"}, Key: "value.id", Args: spectest.Map("id", "value.id")},
	}, `{"id":1,"items":[{"id":"a"},{"id":"b"}]}`)["out"]
	if want := []string{`a={"id":"a"}`, `b={"id":"b"}`}; !slices.Equal(got, want) {
		t.Errorf("%s, want %s", got, want)
	}
	_, faults := Compile(Spec{
		Job: "j", Sources: []SourceSpec{{Name: "in", Topic: "in", Format: "json"}},
		Sinks: []SinkSpec{{Name: "out", Topic: "out", From: []string{"ids"}}},
		Operators: []OperatorSpec{
			{Name: "orders", From: []string{"in"}, Key: "id", Args: spectest.Aggregate("items", "last(items)")},
			{Name: "each", From: []string{"orders"}, Args: spectest.FlatMap("items")},
			{Name: "ids", From: []string{"each"}, Args: spectest.Filter(`id != ""`)},
		},
	})
	if len(faults) != 1 || !strings.Contains(faults[0].Message, "expected key or value.id") {
		t.Errorf("a name for two things: %v", faults)
	}
}

// TestResultsOfCheckpointsAreRejected by the policy of the step behind, though no single record caused them.
func TestResultsOfCheckpointsAreRejected(t *testing.T) {
	ratio := []OperatorSpec{
		{
			Name: "pages", From: []string{"in"}, Key: "page", Args: spectest.With(spectest.Aggregate(
				"bad", "count(status >= 500)", "ok", "count(status < 500)",
			), "emit", "on_checkpoint"),
		},
		{
			Name: "ratio", From: []string{"pages"}, Args: spectest.Map("ratio", "bad / ok"),
			OnError: "dead_letter", DeadLetter: "dead",
		},
	}
	got := chained(t, ratio, `{"page":"/a","status":500}`, `{"page":"/b","status":200}`)
	if len(got["out"]) != 1 || len(got["dead"]) != 1 || !strings.HasPrefix(got["dead"][0], "/a=") {
		t.Errorf("results %s", got)
	}
}

// TestAggregatesPassTombstonesOver, which lack the field that records are keyed by.
func TestAggregatesPassTombstonesOver(t *testing.T) {
	got := chained(t, []OperatorSpec{
		{Name: "n", From: []string{"in"}, Key: "user", Args: spectest.Aggregate("n", "count()")},
	}, `{"user":"ann"}`, "", `{"user":"ann"}`)["out"]
	if want := []string{`ann={"n":1}`, `ann={"n":2}`}; !slices.Equal(got, want) {
		t.Errorf("%s, want %s", got, want)
	}
}

// TestLargeIdsStayWhatTheyAre, also as keys, in rows and in state.
func TestLargeIdsStayWhatTheyAre(t *testing.T) {
	const a, b = "18446744073709551614", "18446744073709551615"
	got := chained(t, []OperatorSpec{
		{Name: "ids", From: []string{"in"}, Args: spectest.Map("id", "id")},
		{
			Name: "last", From: []string{"ids"}, Key: "id", Args: spectest.Aggregate(
				"id", "last(id)", "most", "max(id)",
				"n", "count(id == "+a[:18]+")", "sum", "sum(id)",
			),
		},
	}, `{"id":`+a+`}`, `{"id":`+b+`}`)["out"]
	if len(got) != 2 || !strings.HasPrefix(got[0], a+`={"id":`+a+`,"most":`+a+`,"n":0,`) ||
		!strings.HasPrefix(got[1], b+`={"id":`+b+`,"most":`+b+`,"n":0,`) {
		t.Errorf("%s", got)
	}
}

// TestStreamsOfASinkKeepTheirForms, whichever comes first.
func TestStreamsOfASinkKeepTheirForms(t *testing.T) {
	for _, from := range [][]string{{"n", "notes"}, {"notes", "n"}} {
		p := plan(t, Spec{
			Job: "j", Sources: []SourceSpec{{Name: "in", Topic: "in", Format: "json"}, {Name: "notes", Topic: "notes"}},
			Operators: []OperatorSpec{
				{Name: "n", From: []string{"in"}, Key: "user", Args: spectest.Aggregate("n", "count()")},
			},
			Sinks: []SinkSpec{{Name: "out", Topic: "out", From: from}},
		}, Partitions{"in": 1, "notes": 1, "out": 1}, 1)
		r := newRunner(t, p)
		for source, value := range []string{`{"user":"ann"}`, "a note"} {
			if err := r.feed(source, 0, "k", value); err != nil {
				t.Fatal(err)
			}
		}
		if w := r.written[0]; len(w) != 2 || string(w[0].Value) != `{"n":1}` || string(w[1].Value) != "a note" {
			t.Errorf("from %s: %+v", from, w)
		}
	}
}

// TestStateByAKeyThatIsSetUpstream goes on only while that key stays.
func TestStateByAKeyThatIsSetUpstream(t *testing.T) {
	keyed := func(key string) *Blueprint {
		return compiled(t, func(s *Spec) {
			s.Operators[0] = OperatorSpec{Name: "quick", From: []string{"in"}, Key: key, Args: spectest.Map("ms", "ms")}
			s.Operators[1].Key = "key"
		})
	}
	for key, want := range map[string]verb.Fate{"lower(page)": verb.Kept, "upper(page)": verb.Incompatible,
		"key": verb.Incompatible} {
		if got := Compare(keyed("lower(page)"), keyed(key),
			func(string) bool { return false })[1].Changes[0]; got.Fate != want {
			t.Errorf("keyed by %s: %s", key, got)
		}
	}
}

// TestStateByAKeyThatAnOperatorMakes goes on only while that makes the same of it, however it is passed on.
func TestStateByAKeyThatAnOperatorMakes(t *testing.T) {
	named := func(from, column, text string) OperatorSpec {
		args := spectest.MapValue(text)
		if column != "" {
			args = spectest.Map(column, text)
		}
		return OperatorSpec{Name: cmp.Or(column, "one"), From: []string{from}, Args: args}
	}
	keyed := func(key string, operators ...OperatorSpec) *Blueprint {
		last := operators[len(operators)-1].Name
		return compiled(t, func(s *Spec) {
			s.Operators = append(operators, OperatorSpec{
				Name: "n", From: []string{last}, Key: key, Args: spectest.Aggregate("n", "count()"),
			})
			s.Sinks = []SinkSpec{{Name: "out", Topic: "out", From: []string{"n"}}}
		})
	}
	each := OperatorSpec{Name: "each", From: []string{"in"}, Args: spectest.FlatMap("value.items")}
	others := each
	others.Args = spectest.FlatMap("value.others")
	for name, c := range map[string]struct {
		was, is *Blueprint
		want    verb.Fate
	}{
		"the same": {keyed("id", named("in", "id", "page")), keyed("id", named("in", "id", "page")), verb.Kept},
		"another field": {
			keyed("id", named("in", "id", "page")), keyed("id", named("in", "id", "ms")), verb.Incompatible,
		},
		"passed on once more": {
			keyed("id", named("in", "id", "page")),
			keyed("id", named("in", "page", "page"), named("page", "id", "page")), verb.Kept,
		},
		"another one before": {
			keyed("id", named("in", "x", "page"), named("x", "id", "x")),
			keyed("id", named("in", "x", "ms"), named("x", "id", "x")), verb.Incompatible,
		},
		"within an expression": {
			keyed("[id, 1]", named("in", "id", "page")), keyed("[id, 1]", named("in", "id", "ms")), verb.Incompatible,
		},
		"a value of one expression": {
			keyed("value", named("in", "", "page")), keyed("value", named("in", "", "ms")), verb.Incompatible,
		},
		"a column of the whole": {
			keyed("value.id", named("in", "id", "page")), keyed("value.id", named("in", "id", "ms")), verb.Incompatible,
		},
		"a whole row": {
			keyed("value", named("in", "id", "page")), keyed("value", named("in", "id", "page")), verb.Kept,
		},
		"another whole row": {
			keyed("value", named("in", "id", "page")), keyed("value", named("in", "id", "ms")), verb.Incompatible,
		},
		"text of another whole row": {
			keyed("toJSON(value)", named("in", "id", "page")), keyed("toJSON(value)", named("in", "id", "ms")),
			verb.Incompatible,
		},
		"members of elements": {keyed("value.id", each), keyed("value.id", others), verb.Incompatible},
		"a map that only passes on": {
			keyed("page", named("in", "page", "page")),
			keyed("page", OperatorSpec{Name: "f", From: []string{"in"}, Args: spectest.Filter("true")}), verb.Kept,
		},
		"noted by no version before": {
			&Blueprint{
				Operators: []OperatorBlueprint{
					{Name: "n", Key: "id", State: keyed("id", named("in", "id", "page")).Operators[1].State},
				},
			}, keyed("id", named("in", "id", "ms")), verb.Kept,
		},
	} {
		list := Compare(c.was, c.is, func(string) bool { return false })
		i := slices.IndexFunc(list, func(tr Transition) bool { return tr.To == "n" })
		if got := list[i].Changes[0]; got.Fate != c.want {
			t.Errorf("%s: %s", name, got)
		}
	}
}

// TestResults has a job for each thing that once came out wrong.
func TestResults(t *testing.T) {
	const a, b = "18446744073709551614", "18446744073709551615"
	counted := func(key, emit string) OperatorSpec {
		return OperatorSpec{
			Name: "n", From: []string{"in"}, Key: key, Args: spectest.With(spectest.Aggregate("n", "count()"), "emit", emit),
		}
	}
	verified := OperatorSpec{
		Name: "v", From: []string{"in"}, Key: "id", OnError: "drop",
		Args: spectest.Aggregate("v", "first(user.active and user.verified)"),
	}
	later := verified
	later.Args = spectest.With(later.Args, "emit", "on_checkpoint")
	one := func(o OperatorSpec) []OperatorSpec { o.Name, o.From = "one", []string{"in"}; return []OperatorSpec{o} }
	for name, c := range map[string]struct {
		operators []OperatorSpec
		in, want  []string
	}{
		"ids within objects": {
			[]OperatorSpec{counted("user.id", "")}, []string{`{"user":{"id":` + a + `}}`, `{"user":{"id":` + b + `}}`},
			[]string{a + `={"n":1}`, b + `={"n":1}`},
		},
		"ids in texts": {
			[]OperatorSpec{counted(`"u" + string(id)`, "")}, []string{`{"id":` + a + `}`, `{"id":` + b + `}`},
			[]string{"u" + a + `={"n":1}`, "u" + b + `={"n":1}`},
		},
		"ids in a list": {
			[]OperatorSpec{counted("[t, id]", "")}, []string{`{"t":1,"id":` + a + `}`, `{"t":1,"id":` + b + `}`},
			[]string{`[1,` + a + `]={"n":1}`, `[1,` + b + `]={"n":1}`},
		},
		"ids in elements": {
			one(OperatorSpec{Args: spectest.FlatMap("filter(items, .qty > 0)")}),
			[]string{`{"items":[{"id":` + a + `,"qty":1}]}`},
			[]string{`k0={"id":` + a + `,"qty":1}`},
		},
		"ids in order": {
			one(OperatorSpec{Args: spectest.FlatMap("filter(items, .id > items[0].id)")}),
			[]string{`{"items":[{"id":` + a + `},{"id":` + b + `}]}`}, []string{`k0={"id":` + b + `}`},
		},
		"sums of large amounts": {one(OperatorSpec{
			Args: spectest.Filter("sum(items, .wei) == total and any(items, .wei == 2e19) and items[0].wei != 2"),
		}),
			[]string{`{"items":[{"wei":20000000000000000000},{"wei":20000000000000000000}],"total":40000000000000000000}`},
			[]string{`k0={"items":[{"wei":20000000000000000000},{"wei":20000000000000000000}],"total":40000000000000000000}`}},
		"types in lists": {
			one(OperatorSpec{Args: spectest.Map("fee", "map(items, .free ? 0 : abs(.price))[0]")}),
			[]string{`{"items":[{"free":false,"price":-2.5}]}`}, []string{`k0={"fee":2.5}`},
		},
		"large amounts": {
			one(OperatorSpec{Args: spectest.FlatMap("filter(items, .id > 5 and .id / 2 < 1e30)")}),
			[]string{`{"items":[{"id":` + a + `},{"id":1}]}`}, []string{`k0={"id":` + a + `}`},
		},
		"half of an id": {
			one(OperatorSpec{Args: spectest.Map("x", "floor(id / 2)")}),
			[]string{`{"id":20000000000000000000}`}, []string{`k0={"x":10000000000000000000}`},
		},
		"a type that expr takes for granted": {
			one(OperatorSpec{
				Args: spectest.Map("x", "min(1, a / b)", "y", "c == nil ? 0 : abs(c)"),
			}), []string{`{"a":1,"b":2,"c":-2.5}`}, []string{`k0={"x":0.5,"y":2.5}`},
		},
		"values as keys, twice": {[]OperatorSpec{
			{Name: "len", From: []string{"in"}, Key: "value", Args: spectest.MapValue("len(value)")},
			{Name: "n", From: []string{"len"}, Key: "value", Args: spectest.Aggregate("n", "count()")},
		},
			[]string{`"ann"`, `"bob"`}, []string{`3={"n":1}`, `3={"n":2}`}},
		"an aggregate over two lines": {
			[]OperatorSpec{
				{Name: "n", From: []string{"in"}, Key: "id", Args: spectest.Aggregate("n", "sum(a\n* b)\n")},
			}, []string{`{"id":1,"a":2,"b":3}`}, []string{`1={"n":6}`},
		},
		"tombstones at a filter": {
			one(OperatorSpec{Args: spectest.Filter("amount > 100")}), []string{"", `{"amount":200}`},
			[]string{`k1={"amount":200}`},
		},
		"tombstones at a flat_map": {
			one(OperatorSpec{Args: spectest.FlatMap("map(items, .id)")}), []string{"", `{"items":[{"id":7}]}`}, []string{`k1=7`},
		},
		"negative of a large int": {
			one(OperatorSpec{Args: spectest.Map("x", "-x")}), []string{`{"x":20000000000000000000}`},
			[]string{`k0={"x":-20000000000000000000}`},
		},
		"a refused value is not kept": {
			[]OperatorSpec{verified}, []string{
				`{"id":1,"user":{"active":true,"verified":1}}`, `{"id":1,"user":{"active":true,"verified":true}}`,
			}, []string{`1={"v":true}`},
		},
		"nor does it end the job at a checkpoint": {
			[]OperatorSpec{later}, []string{`{"id":1,"user":{"active":true,"verified":1}}`}, nil,
		},
		"keyed by partition": {
			[]OperatorSpec{
				counted("partition", "on_checkpoint"), {
					Name: "m", From: []string{"n"}, Args: spectest.Map("p", "partition", "n", "n"),
				},
			}, []string{`{}`}, []string{`0={"p":0,"n":1}`},
		},
		"keyed by topic": {
			[]OperatorSpec{
				counted("topic", "on_checkpoint"), {Name: "m", From: []string{"n"}, Args: spectest.Map("t", "topic", "n", "n")},
			}, []string{`{}`}, []string{`in={"t":"in","n":1}`},
		},
		"a long range": {
			one(OperatorSpec{Args: spectest.Filter("cents in 0..1000000")}), []string{`{"cents":5}`, `{"cents":1000001}`, `{}`},
			[]string{`k0={"cents":5}`},
		},
		"tombstones and a new key": {
			one(OperatorSpec{Key: "page", Args: spectest.Map("page", "page")}),
			[]string{"", `{"page":"/a"}`}, []string{`/a={"page":"/a"}`},
		},
	} {
		t.Run(name, func(t *testing.T) {
			if got := chained(t, c.operators, c.in...)["out"]; !slices.Equal(got, c.want) {
				t.Errorf("%s, want %s", got, c.want)
			}
		})
	}
	_, faults := Compile(Spec{
		Job: "j", Sources: []SourceSpec{{Name: "in", Topic: "in", Format: "json"}},
		Operators: one(OperatorSpec{Args: spectest.Filter(`uper(page) == "/A"`)}),
		Sinks:     []SinkSpec{{Name: "out", Topic: "out", From: []string{"one"}}},
	})
	if len(faults) != 1 || !strings.Contains(faults[0].Message, "no function uper") {
		t.Errorf("a function that is not there: %v", faults)
	}
}

// TestPreviouslyBeatsANameWithoutState: the map that was called so has nothing to go on with.
func TestPreviouslyBeatsANameWithoutState(t *testing.T) {
	count := OperatorSpec{Name: "raw", From: []string{"in"}, Key: "page", Args: spectest.Aggregate("n", "count()")}
	out := []SinkSpec{{Name: "out", Topic: "out", From: []string{"counts"}}}
	before := compiled(t, func(s *Spec) {
		s.Operators, s.Sinks = []OperatorSpec{
			count, {Name: "counts", From: []string{"raw"}, Args: spectest.Map("n", "n")},
		}, out
	})
	count.Name, count.Previously = "counts", "raw"
	now := compiled(t, func(s *Spec) { s.Operators, s.Sinks = []OperatorSpec{count}, out })
	if got := Compare(before, now, func(string) bool { return false }); len(got) != 1 || got[0].From != "raw" ||
		got[0].Changes[0].Fate != verb.Kept {
		t.Errorf("%+v", got)
	}
}

// TestASuccessorTakesTheNameOver: it has run beside the operator that it replaces, whose state is
// given up, and not its own.
func TestASuccessorTakesTheNameOver(t *testing.T) {
	count := OperatorSpec{Name: "totals", From: []string{"in"}, Key: "page", Args: spectest.Aggregate("n", "count()")}
	better := count
	better.Name = "totals_v2"
	jobOf := func(operators ...OperatorSpec) *Blueprint {
		return compiled(t, func(s *Spec) {
			s.Operators, s.Sinks = operators, nil
			for _, o := range operators {
				s.Sinks = append(s.Sinks, SinkSpec{Name: o.Name, Topic: o.Name, From: []string{o.Name}})
			}
		})
	}
	before := jobOf(count, better)
	better.Name, better.Previously = "totals", "totals_v2"
	got := Compare(before, jobOf(better), func(string) bool { return false })
	if len(got) != 2 || got[0].From != "totals_v2" || got[0].To != "totals" || len(got[0].Losses()) > 0 ||
		got[1].From != "totals" || len(got[1].Losses()) != 1 {
		t.Errorf("%+v", got)
	}
	if again := Compare(jobOf(better), jobOf(better), func(string) bool { return false }); len(again) != 1 ||
		again[0].From != "totals" {
		t.Errorf("after that: %+v", again)
	}
}
