package topology

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/spectest"
)

// restored returns the plan of spec that continues from a stored blueprint.
func restored(t *testing.T, spec Spec, stored *Blueprint) *Plan {
	t.Helper()
	before, err := ParseBlueprint([]byte(stored.Text()))
	if err != nil {
		t.Fatal(err)
	}
	p := plan(t, spec, linearTopics, 2)
	p.KeepKeyForms(Compare(before, compile(t, spec).Blueprint(), func(string) bool { return false }))
	return p
}

func TestKeysFollowTheFormOfTheState(t *testing.T) {
	const value = `{"o":{"b": 1.0, "a":2},"n":1234567890123456.78,"m":1234567.5,"s":"äöü","l":[0.10000000000000001]}`
	by := func(key string) OperatorSpec { return OperatorSpec{Key: key, Args: countAll} }
	for _, c := range []struct {
		operators         []OperatorSpec
		canonical, legacy string
	}{
		{[]OperatorSpec{by("o")}, `{"a":2,"b":1}`, `{"b": 1.0, "a":2}`},
		{[]OperatorSpec{by("n")}, "1234567890123456.78", "1234567890123456.8"},
		{[]OperatorSpec{by("s[:2]")}, "äö", "ä"},
		{
			[]OperatorSpec{{Args: spectest.Map("k", "string(m)")}, {Args: spectest.Filter("true")}, by("k")},
			"1234567.5", "1.2345675e+06",
		},
		{[]OperatorSpec{{Args: spectest.Map("topic", "string(m)")}, by("value.topic")}, "1234567.5", "1.2345675e+06"},
		{[]OperatorSpec{{Args: spectest.Map("k", "string(m)")}, by("values(value)[0]")}, "1234567.5", "1.2345675e+06"},
		{
			[]OperatorSpec{{Key: "string(m)", Args: spectest.Filter("true")}, {Args: spectest.Map("k", "key")}, by("k")},
			"1234567.5", "1.2345675e+06",
		},
		{[]OperatorSpec{{Key: "n", Args: spectest.Map("x", "1")}, by("n")}, "1234567890123456.78", "1234567890123456.8"},
		{[]OperatorSpec{{Args: spectest.FlatMap("map(l, {{k: string(#)}})")}, by("k")}, "0.10000000000000001", "0.1"},
		{
			[]OperatorSpec{{Key: "key", Args: spectest.Aggregate("k", "last(string(m))")}, by("k")},
			"1234567.5", "1.2345675e+06",
		},
	} {
		spec := linear(nil, c.operators...)
		g, fresh := compile(t, spec), plan(t, spec, linearTopics, 2)
		basic, err := NewBasicPlan(g, linearTopics, 2, 0)
		if err != nil {
			t.Fatal(err)
		}
		old := restored(t, spec, g.Blueprint())
		worker := plan(t, spec, linearTopics, 2)
		worker.SetCanonicalKeys(old.CanonicalKeys())
		for want, plans := range map[string][]*Plan{
			c.canonical: {fresh, restored(t, spec, fresh.Blueprint()), restored(t, spec, &Blueprint{})},
			c.legacy:    {basic, old, worker, restored(t, spec, old.Blueprint()), restored(t, spec, basic.Blueprint())},
		} {
			for i, p := range plans {
				if out, dead := newRunner(t, p).results(value); fmt.Sprint(out) != "["+want+`={"n":1}]` {
					t.Errorf("%+v, plan %d: %q, %q; want the key %s", c.operators, i, out, dead, want)
				}
			}
		}
		if basic.Blueprint().Text() != g.Blueprint().Text() || strings.Contains(g.Blueprint().Text(), "key_form") {
			t.Errorf("%+v: the basic plan stores a key form", c.operators)
		}
	}
}

func TestLegacyKeysLeaveOtherValuesExact(t *testing.T) {
	spec := linear(nil,
		OperatorSpec{Args: spectest.Map("k", "n", "n", "n", "o", "o")},
		OperatorSpec{
			Key: "value.k", Args: spectest.Aggregate("n", "last(n)", "d", "count_distinct(o)"),
		})
	p := restored(t, spec, compile(t, spec).Blueprint())
	out, _ := newRunner(t, p).results(`{"n":1234567890123456.78,"o":[1]}`, `{"n":1234567890123456.78,"o":[ 1 ]}`)
	if want := `1234567890123456.8={"n":1234567890123456.78,"d":2}`; len(out) != 2 || out[1] != want {
		t.Errorf("got %q, want %s last", out, want)
	}
}

func TestKeyFormIsStoredOnlyWhereItMatters(t *testing.T) {
	fields := []NamedText{
		{Name: "s", Text: "string"}, {Name: "n", Text: "int"}, {Name: "f", Text: "float"}, {Name: "x", Text: "any"},
	}
	for key, want := range map[string]bool{
		"key": false, "s": false, "n % 10": false, "f": false, `lower(s) + "/"`: false, "x": true, "[s, n]": true,
		"string(n)": true, "s ?? x": true, "n > 1 ? s : x": true,
	} {
		p := plan(t, linear(fields, OperatorSpec{Key: key, Args: countAll}), linearTopics, 1)
		if got := len(p.CanonicalKeys()) > 0; got != want {
			t.Errorf("key %s has a form: %t, want %t", key, got, want)
		}
	}
	if _, err := ParseBlueprint([]byte(`{"operators":[{"name":"a","key_form":2}]}`)); !errors.Is(err, ErrVersion) {
		t.Errorf("an unknown key form: %v", err)
	}
}

func TestNewOperatorsShareTheFormOfSharedKeys(t *testing.T) {
	spec := linear(nil, OperatorSpec{Key: "o", Args: spectest.Filter("true")}, OperatorSpec{Key: "key", Args: countAll})
	stored := compile(t, spec).Blueprint()
	spec.Operators = append(spec.Operators,
		OperatorSpec{Name: "shares", From: []string{"op0"}, Key: "key", Args: countAll},
		OperatorSpec{Name: "own", From: []string{"in"}, Key: "o", Args: countAll})
	if got := restored(t, spec, stored).CanonicalKeys(); !slices.Equal(got, []string{"own"}) {
		t.Errorf("canonical keys in %q, want only in own", got)
	}
}

func TestAKeyDoesNotBecomeADecimalUnnoticed(t *testing.T) {
	blueprint := func(typ string) *Blueprint {
		return compile(t, linear([]NamedText{{Name: "a", Text: typ}},
			OperatorSpec{Args: spectest.Map("k", "a")}, OperatorSpec{Key: "k", Args: countAll})).Blueprint()
	}
	if list := Compare(blueprint("string"), blueprint("decimal"),
		func(string) bool { return false }); len(list[1].Losses()) != 1 {
		t.Errorf("changes: %v", list[1].Changes)
	}
}

func TestDecimalsBetweenOperators(t *testing.T) {
	spec := linear([]NamedText{{Name: "k", Text: "decimal"}, {Name: "a", Text: "decimal"}},
		OperatorSpec{Key: "k", Args: spectest.Aggregate("balance", "sum(a)")},
		OperatorSpec{Args: spectest.Map("due", "balance * 0.1 + k", "all", "value")})
	out, dead := newRunner(t, plan(t, spec, linearTopics, 2)).results(`{"k":1,"a":19.99}`, `{"k":"1.0","a":"5.01"}`,
		`{"k":1,"a":"x"}`, `{"k":1e0,"a":-19.99}`)
	want := []string{
		`1={"due":2.999,"all":{"balance":19.99}}`, `1={"due":3.500,"all":{"balance":25.00}}`,
		`1={"due":1.501,"all":{"balance":5.01}}`,
	}
	if !slices.Equal(out, want) || len(dead) != 1 {
		t.Errorf("got %q and the errors %q, want %q and one error", out, dead, want)
	}
	_, faults := Compile(linear(nil, OperatorSpec{Key: "key", Args: spectest.Aggregate("s", "sum(decimal(a) ?? b)")}))
	if len(faults) != 1 || !strings.Contains(faults[0].Message, "sum(decimal(...))") {
		t.Errorf("a sum that would turn decimals into floats: %v", faults)
	}
}

// TestBasicPlansAreThoseOfProtocol6 compares with digests that a binary without record checks gave.
func TestBasicPlansAreThoseOfProtocol6(t *testing.T) {
	topics := Partitions{
		"words": 4, "counts": 4, "page-views": 6, "page-counts": 3, "ta": 4, "tb": 6, "t1": 4, "t2": 1, "t3": 2,
		"t4": 4, "t5": 4, "dead": 2,
	}
	for want, spec := range map[string]Spec{
		"2ea15590057e617a6a0b6fe7d57b86f823d4ed3f67eb428e38695ac3a1c5ee1b": countSpec(),
		"af676deebc8388403208210cbde8a1b58204b4271fe7d5e651960273b66fa174": viewsSpec(),
		"54f575ab2966699189b8ee000570ce2e74bb6213836c37c9e5dd38b487abbb84": wideSpec(),
	} {
		p, err := NewBasicPlan(compile(t, spec), topics, 2, 0)
		if err != nil {
			t.Fatal(err)
		}
		parts := []any{p.Describe(), p.Blueprint()}
		for _, s := range p.Steps {
			parts = append(parts, s.Takes)
		}
		text, _ := json.Marshal(parts)
		text = bytes.ReplaceAll(text, []byte(`"form":3`), []byte(`"form":1`)) // a restore converts the aggregates
		if got := fmt.Sprintf("%x", sha256.Sum256(text)); got != want {
			t.Errorf("job %s has the digest %s, want %s:\n%s", spec.Job, got, want, text)
		}
	}
}
