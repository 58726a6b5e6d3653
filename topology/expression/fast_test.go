package expression

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/oddinput"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

func oddShapes() []format.Shape {
	declared := format.Shape{Format: format.JSON}
	for _, f := range oddinput.Fields() {
		t, _ := row.ParseType(f.Type)
		declared.Fields.Columns = append(declared.Fields.Columns, row.Column{Name: f.Name, Type: t})
	}
	withObjects := declared
	withObjects.Objects = map[string]row.Schema{"o": {Columns: []row.Column{{Name: "a", Type: row.Int}, {Name: "b"}}}}
	return []format.Shape{{Format: format.JSON}, declared, withObjects}
}

func describeResult(v row.Value, err error) string {
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%s %q %s", v.Kind(), v.Text(), show(v))
}

// comparePaths evaluates three random expressions on the general path, with Eval, and with shared
// registers. It returns the number of results that came from instructions.
func comparePaths(t *testing.T, random *rand.Rand, documents [][]byte, expression func(*rand.Rand) string) (fast int) {
	s := NewScope(oddShapes()[random.IntN(3)])
	var programs []*Program
	for range 3 {
		if p, err := s.Compile(expression(random)); err == nil {
			programs = append(programs, p)
		}
	}
	on, off := s.Frame(topicName), s.Frame(topicName)
	off.fast.TurnOff()
	var b typed.Builder
	results, blocks := make([]*typed.Register, len(programs)), make([]typed.Block, len(programs))
	for i, p := range programs {
		results[i] = b.Compile(p.code, &on.fast)
		blocks[i] = b.Take()
	}
	var checks []func() // they run last, because a result must outlive the next Eval
	for _, document := range documents {
		r, usual := &record.Record{Key: []byte("k\xff/"), Value: document, Offset: 7}, true
		on.Load(r)
		off.Load(r)
		for i, p := range programs {
			want := describeResult(p.Eval(off))
			check := func(v row.Value, err error) {
				if got := describeResult(v, err); got != want {
					t.Fatalf("%s of %s\ngives %s\nwant  %s\nwith %v", p.source, document, got, want, s.shape.Fields)
				}
			}
			v, err := p.Eval(on)
			checks = append(checks, func() { check(v, err) })
			usual = usual && blocks[i].Run()
			if usual && results[i] != nil {
				check(results[i].Value, nil)
				checkHints(t, results[i])
				fast++
			}
		}
	}
	for _, check := range checks {
		check()
	}
	return fast
}

func checkHints(t *testing.T, r *typed.Register) {
	if got, want := describeResult(r.Value, nil), describeResult(r.Value.As(r.Type)); got != want {
		t.Fatalf("a register of type %s has %s", r.Type, got)
	}
	if want, _ := r.Value.AppendJSON(nil); r.JSON != nil && string(r.JSON) != string(want) {
		t.Fatalf("the register of %s has the JSON %s", want, r.JSON)
	}
	if want, _ := r.Value.AppendJSON(nil); r.Plain && string(want) != `"`+string(r.Value.Text())+`"` {
		t.Fatalf("%s is not plain", want)
	}
	if want, _ := r.Value.AppendCanonical(nil); r.Canonical && string(r.Value.Text()) != string(want) {
		t.Fatalf("%s is not in the canonical form %s", r.Value.Text(), want)
	}
}

func oddExpression(random *rand.Rand) string {
	return oddinput.Expression(random, "@R", 1+random.IntN(4))
}

func TestFastPathAgreesWithGeneralPath(t *testing.T) { compareSeeds(t, oddExpression) }

func TestFastPathAgreesInSQL(t *testing.T) {
	compareSeeds(t, func(random *rand.Rand) string { return oddinput.SQL(random, "@R", 1+random.IntN(3)) })
}

// SEED and WEIR_SEEDS choose other expressions.
func compareSeeds(t *testing.T, expression func(*rand.Rand) string) {
	first, seeds, fast := testrun.Number(t, "SEED", 0), testrun.Seeds(t, 120), 0
	for seed := range seeds {
		random, documents := rand.New(rand.NewPCG(first+seed, 1)), make([][]byte, 30)
		for i := range documents {
			documents[i] = oddinput.Document(random)
		}
		fast += comparePaths(t, random, documents, expression)
	}
	if fast < 20*int(seeds) {
		t.Errorf("instructions gave only %d results for %d seeds", fast, seeds)
	}
}

func FuzzFastPath(f *testing.F) {
	for seed := range uint64(8) {
		f.Add(seed, oddinput.Document(rand.New(rand.NewPCG(seed, 2))))
	}
	f.Fuzz(func(t *testing.T, seed uint64, document []byte) {
		random := rand.New(rand.NewPCG(seed, 1))
		comparePaths(t, random, [][]byte{oddinput.Document(random), document, document}, oddExpression)
	})
}

func TestCommonExpressionsNeedNoMachine(t *testing.T) {
	const document = `{"s":" Äb/c\u0026//İ ","t":"a/b","n":200,"top":[{"b":"<", "a":1},{"a":4}]}`
	for source, want := range map[string]string{
		`let hour = int(n / 7) % 24; hour > 3 ? "day" : "night"`: `"day"`, `split(t, "/")[1]`: `"b"`,
		`split(t, "/")[-2]`:      `"a"`,
		`len(split(s, "/")) - 1`: "3", `lower(t) in ["a/b", "c"]`: "true", `[n, t, nil]`: `[200,"a/b",null]`,
		`len(trim(s))`: "8",
		`top[0]`:       `{"a":1,"b":"\u003c"}`, `top[-1].a + len(top)`: "6", `int(mean(map(top, .a)))`: "2",
		`gone?.a ?? n`:       "200",
		`decimal(n) * 0.908`: "181.600", `formatTime(n, "%F")`: `"1970-01-01"`,
	} {
		s := NewScope(format.Shape{Format: format.JSON})
		p, err := s.Compile(source)
		if err != nil || p.number == 0 {
			t.Fatalf("%s has no code: %v", source, err)
		}
		f := s.Frame(topicName)
		f.Load(&record.Record{Value: []byte(document)})
		if v, ok := f.fast.eval(p); !ok || show(v) != want {
			t.Errorf("%s = %s, %t; want %s", source, show(v), ok, want)
		}
	}
}

func TestDecodedMemberEndsWithItsRecord(t *testing.T) {
	s := NewScope(format.Shape{Format: format.JSON})
	p, err := s.Compile("a + b + b")
	if err != nil {
		t.Fatal(err)
	}
	f := s.Frame(topicName)
	for _, c := range [][2]string{{`{"a":"\n","b":"\t"}`, "\n\t\t"}, {`{"a":"x","b":"\r"}`, "x\r\r"}} {
		f.Load(&record.Record{Value: []byte(c[0])})
		if v, err := p.Eval(f); err != nil || string(v.Text()) != c[1] {
			t.Errorf("%s: %q, %v", c[0], v.Text(), err)
		}
	}
}

func TestFastPathAgreesOnArraysOfStrings(t *testing.T) {
	var documents [][]byte
	for _, list := range []string{
		`["a","","<"]`, `[]`, `["a", "b"]`, `["a" ]`, `["\/"]`, `["\",","b"]`, `["é"]`, `["a",1]`, `{"a":"b"}`, `"a"`,
	} {
		documents = append(documents, []byte(`{"list":`+list+"}"))
	}
	read := func(*rand.Rand) string { return `sql("list::ARRAY<STRING>")` }
	if comparePaths(t, rand.New(rand.NewPCG(1, 1)), documents, read) == 0 {
		t.Error("instructions gave no result")
	}
}

func TestFastPathAgreesAtTheEdgesOfSQLFunctions(t *testing.T) {
	var documents [][]byte
	for _, text := range []string{`""`, `"a/b c"`, `"/É/"`, `"2026-03-29 01:00:00"`, "null"} {
		for _, n := range []string{"-1", "0", "1", "3", "null", "1774745999999", "1774746000000", "253402300800000"} {
			documents = append(documents, []byte(`{"s":`+text+`,"n":`+n+"}"))
		}
	}
	for _, source := range []string{
		"SPLIT_INDEX(s::STRING, '/', n::INT)", "SPLIT_INDEX(s::STRING, '', n::INT)", "LOWER(s::STRING)", "UPPER(s::STRING)",
		"ROW(SPLIT_INDEX(s::STRING, '0', 1), SPLIT_INDEX(s::STRING, '0', 7), SPLIT_INDEX(s::STRING, '0', 8))",
		"SPLIT_INDEX(s::STRING, ':', 2)", "SPLIT_INDEX(s::STRING, '/', 0)", "s::STRING IN ('', 'a/b c')",
		"CAST(n::TIMESTAMP_LTZ(3) AS TIMESTAMP_LTZ(3))", "CAST(n::TIMESTAMP(0) AS TIMESTAMP(0))",
		"n::INT > 0 AND n::INT <= 3", "s::STRING = '' OR n::INT = 1", "n::INT < 0 OR n::INT >= 3",
		"NOT (CASE WHEN (n::INT > 0) IS TRUE THEN 1 ELSE CAST(NULL AS BIGINT) END IS NULL)",
		"NOT (CASE WHEN (n::INT > 0) IS TRUE THEN 1 ELSE 2 END IS NULL)",
		"CASE WHEN n::INT = 0 THEN 'a' WHEN s::STRING <> '' THEN s::STRING WHEN n::INT = 3 THEN 'c' END",
		"REGEXP_EXTRACT(s::STRING, '(/|^)b([^/]*)', 2)", "TO_TIMESTAMP(s::STRING)", "FLOOR(n::TIMESTAMP(3) TO WEEK)",
		"DATE_FORMAT(n::TIMESTAMP_LTZ(3), 'dd HH XXX', 'Europe/Berlin')", "n::TIMESTAMP(3) < NOW() - INTERVAL '99' YEAR",
	} {
		expression := func(*rand.Rand) string { return `sql("` + source + `")` }
		if comparePaths(t, rand.New(rand.NewPCG(1, 1)), documents, expression) == 0 {
			t.Errorf("%s: instructions gave no result", source)
		}
	}
}
