package expression

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

func topicName(int32) string { return "views" }

// evaluate runs one expression over one record.
func evaluate(t testing.TB, shape format.Shape, source string, r record.Record) (row.Value, *Program, error) {
	t.Helper()
	s := NewScope(shape)
	p, err := s.Compile(source)
	if err != nil {
		t.Fatalf("%s: %v", source, err)
	}
	f := s.Frame(topicName)
	f.Load(&r)
	v, err := p.Eval(f)
	return v, p, err
}

func show(v row.Value) string {
	text, err := v.AppendJSON(nil)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

const doc = `{"page":"/a","status":200,"ms":12.5,"ok":true,"gone":null,"user":{"name":"Ann","tags":["x",` +
	`"y"]},"key":"hidden"}`

func TestJSON(t *testing.T) {
	r := record.Record{Key: []byte("k1"), Value: []byte(doc), Timestamp: 1700000000000, Partition: 3, Offset: 42,
		Headers: []record.Header{{Key: []byte("trace"), Value: []byte("t1")}}}
	for source, want := range map[string]string{
		`status == 200 && page != ""`: "true", `status == 200.0`: "true", `status / 8`: "25", `status % 7`: "4",
		`ms * 2`: "25", `-status`: "-200", `missing == nil`: "true", `gone ?? "none"`: `"none"`, `page + "/b"`: `"/a/b"`,
		`page startsWith "/" and not (status > 300)`: "true", `key`: `"k1"`, `value.key`: `"hidden"`, `topic`: `"views"`,
		`partition + offset`: "45", `timestamp`: "1700000000000", `headers["trace"]`: `"t1"`, `headers["none"]`: `""`,
		`user.name`: `"Ann"`, `user.tags[1]`: `"y"`, `upper(page)`: `"/A"`, `len(user.tags)`: "2", `ok ? 1 : "no"`: "1",
		`page in ["/a", "/b"]`: "true", `user.tags`: `["x","y"]`, `{"p": page, "n": status}`: `{"n":200,"p":"/a"}`,
		`let x = status; x + 1`: "201", `value.user.name`: `"Ann"`, `any(user.tags, # == "y")`: "true",
		`missing contains "x"`: "false",
		`status`:               "200", `ms`: "12.5", `"lit"`: `"lit"`, `page matches "^/[a-z]$"`: "true",
		`value["page"]`:             `"/a"`,
		`min(1, status / 400) == 1`: "false", `min(1, status / 400) in [1, 2]`: "false", `status in ["200"]`: "false",
		`status in [100, 200]`: "true",
		`missing in ["", "x"]`: "false", `page not in ["/b"]`: "true",
		`fromJSON("{\"id\":1234567890123456789}").id`: "1234567890123456789",
		`fromPairs([["a", status]])`:                  `{"a":200}`, `fromJSON("{\"wei\":4e20}").wei ** 0.5 > 1e10`: "true",
		`fromJSON("{\"wei\":400000000000000000000}").wei ** 0.5`: "20000000000",
		`{"b": groupBy(user.tags, #).z}`:                         `{"b":null}`,
		`groupBy(user.tags, #)`:                                  `{"x":["x"],"y":["y"]}`,
		`fromJSON(toJSON(groupBy(user.tags, #))).x`:              `["x"]`,
	} {
		v, _, err := evaluate(t, format.Shape{Format: format.JSON}, source, r)
		if got := show(v); err != nil || got != want {
			t.Errorf("%s = %s, %v; want %s", source, got, err, want)
		}
	}
}

// TestWhatExprGetsWrong by itself: names in a mapped filter, long ranges, zeros below zero, members
// named like functions, empty lists, and the order of large ints.
func TestWhatExprGetsWrong(t *testing.T) {
	const order = `{"id":7,"low":1.0,"high":5.0,"type":"click","date":"2026-01-31","count":2,"cents":5,"cold":-0.3,"none":[],"items":[{"sku":"a","qty":1},{"sku":"b","qty":0}],
		"transfers":[{"wei":1},{"wei":20000000000000000000}],"wei":[20000000000000000000,3]}`
	for source, want := range map[string]string{
		`map(filter(items, .qty > 0), {{"order": id, "sku": .sku}})`: `[{"order":7,"sku":"a"}]`,
		`id in [7, 8] and cents in 0..10000000 and lower("A")=="a"`:  "true",
		`cents in 6..10000000 or lower("A")=="b"`:                    "false",
		`round(cold)`:     "0",
		`[round(cold)]`:   "[0]",
		`type == "click"`: "true",
		`type == "click" and len(items) == count`:      "true",
		`type(id) + lower("X")`:                        `"intx"`,
		`date(date).Year()`:                            "2026",
		`{"n": count, "open": count(items, .qty > 0)}`: `{"n":2,"open":1}`,
		`sort(fromJSON("{}").tags)`:                    "null",
		`lower("A") == "a" and count in low..high`:     "true",
		`concat(none, none)`:                           "[]",
		`{"all": concat(none, none)}`:                  `{"all":[]}`,
		`take(sortBy(transfers, .wei, "desc"), 1)`:     `[{"wei":20000000000000000000}]`,
		`sort(wei)`:         `[3,20000000000000000000]`,
		`sort(wei, "desc")`: `[20000000000000000000,3]`,
	} {
		v, _, err := evaluate(t, format.Shape{Format: format.JSON}, source, record.Record{Value: []byte(order)})
		if got := show(v); err != nil || got != want {
			t.Errorf("%s = %s, %v; want %s", source, got, err, want)
		}
	}
}

func TestFaultsOfRecords(t *testing.T) {
	r := record.Record{Value: []byte(doc)}
	for source, want := range map[string]string{
		`page > 5`: "type string cannot be compared with one of type int", `gone > 5`: "type null",
		`status && ok`: "want bool",
		`status % 0`:   "by zero", `page - 1`: "- is not defined", `fromJSON("{\"a\":\"\\q\"}").a`: "fromJSON",
		`fromJSON("[1e999]")[0]`: "fromJSON",
		`len(gone)`:              "len(gone): len: argument 1 is of type null, want string or list or object",
	} {
		if v, _, err := evaluate(t, format.Shape{Format: format.JSON}, source, r); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%s = %s, %v; want an error with %q", source, show(v), err, want)
		}
	}
	r.Value = []byte(`{"page":`)
	if _, _, err := evaluate(t, format.Shape{Format: format.JSON}, `page == ""`, r); err == nil {
		t.Error("a damaged document went unnoticed")
	}
	declared := format.Shape{Format: format.JSON, Fields: row.Schema{Columns: []row.Column{{Name: "page", Type: row.Int}}}}
	r.Value = []byte(doc)
	if _, _, err := evaluate(t, declared, `page == 1`, r); err == nil || !strings.Contains(err.Error(), "field page") {
		t.Errorf("a string in a field declared as int: %v", err)
	}
}

func TestShapes(t *testing.T) {
	schema := row.Schema{
		Columns: []row.Column{{Name: "n", Type: row.Int}, {Name: "s", Type: row.String}, {Name: "x", Type: row.Any}},
	}
	packed, err := schema.Append(nil, []row.Value{row.OfInt(7), row.OfString("seven"), row.OfFloat(0.5)})
	if err != nil {
		t.Fatal(err)
	}
	rows := format.Shape{Format: format.Row, Fields: schema, Key: row.Column{Name: "account", Type: row.Int}}
	for _, c := range []struct {
		shape        format.Shape
		value        []byte
		source, want string
	}{
		{rows, packed, `n * 2`, "14"}, {rows, packed, `s + "!"`, `"seven!"`}, {rows, packed, `x > 0.25`, "true"},
		{rows, packed, `account + 1`, "13"}, {rows, packed, `value.s`, `"seven"`}, {rows, packed, `len(value)`, "3"},
		{rows, nil, `n == nil`, "true"}, {rows, packed, `let y = n; y`, "7"}, {rows, packed, `upper(s)`, `"SEVEN"`},
		{format.Shape{Format: format.Raw}, []byte("abc"), `value == "abc"`, "true"},
		{format.Shape{Format: format.String}, []byte("abc"), `len(value)`, "3"},
		{format.Shape{Format: format.String}, nil, `value == nil`, "true"},
		{format.Shape{Format: format.Int64}, binary.BigEndian.AppendUint64(nil, 41), `value + 1`, "42"},
		{format.Shape{Format: format.Int64}, nil, `value == nil`, "true"},
		{format.Shape{Format: format.JSON}, nil, `value == nil && page == nil`, "true"},
		{format.Shape{Format: format.JSON}, []byte(` [1,2] `), `value[1]`, "2"},
	} {
		v, _, err := evaluate(t, c.shape, c.source, record.Record{Key: []byte("12"), Value: c.value})
		if got := show(v); err != nil || got != c.want {
			t.Errorf("%s over %s %q = %s, %v; want %s", c.source, c.shape.Format, c.value, got, err, c.want)
		}
	}
}

func TestTypes(t *testing.T) {
	shape := format.Shape{Format: format.JSON, Fields: row.Schema{Columns: []row.Column{
		{Name: "n", Type: row.Int}, {Name: "f", Type: row.Float}, {Name: "s", Type: row.String}, {Name: "b", Type: row.Bool},
		{Name: "x", Type: row.Any},
	}}}
	for source, want := range map[string]row.Type{
		"n": row.Int, "f": row.Float, "s": row.String, "b": row.Bool, "n + 1": row.Int, "n / 2": row.Float, "n > 1": row.Bool,
		"upper(s)": row.String, "[1]": row.Any, "x": row.Any, "timestamp": row.Int, "key": row.String, "n * f": row.Float,
		"b ? n : s": row.Any, "headers": row.Any, "x + 1": row.Any, "b ? n : nil": row.Int, "max(n, 1)": row.Int,
		"max(n, f)": row.Any, "min(1, x / 2)": row.Any,
		"b ? 0 : abs(x)": row.Any, "1 + (b ? 0 : sum(x, .price))": row.Any, "mean(n, 2)": row.Any, "max(n, f) > 1": row.Bool,
		`max(f, 0) > 30 ? "hot" : "ok"`: row.String, "int(max(f, 0))": row.Int, "let y = min(n, f); y": row.Any,
		"[max(n, f), 1][0]": row.Any, `upper(b ? "a" : first(x))`: row.String, "n > 1 ? max(n, f) : 1": row.Any,
	} {
		p, err := NewScope(shape).Compile(source)
		if err != nil || p.Type() != want {
			t.Errorf("%s: %v, %v, want %s", source, p, err, want)
		}
	}
}

func TestFaultsOfExpressions(t *testing.T) {
	shape := format.Shape{Format: format.JSON, Fields: row.Schema{Columns: []row.Column{
		{Name: "page", Type: row.String}, {Name: "status", Type: row.Int},
	}}}
	for _, c := range []struct {
		source       string
		line, column int
		want         string
	}{
		{`pge == ""`, 1, 1, "unknown name pge, did you mean page?"},
		{`status == 200 && usr`, 1, 18, "unknown name usr"},
		{`status == "ok"`, 1, 8, "mismatched types int and string"},
		{`page > `, 1, 7, "unexpected token EOF"},
		{"page != \"\" &&\n  stats > 5", 2, 3, "did you mean status?"},
		{``, 1, 1, "unexpected token EOF"},
		{`upper(status)`, 1, 7, "cannot use int as argument"},
		{`nope(page)`, 1, 1, "there is no function nope"},
		{`status > 1 and $env["status"] == 200`, 1, 16, `value["NAME"]`},
	} {
		_, err := NewScope(shape).Compile(c.source)
		var f *CompileError
		if !errors.As(err, &f) || f.Line != c.line || f.Column != c.column || !strings.Contains(f.Message, c.want) {
			t.Errorf("%q: %d:%d %v, want %d:%d with %q", c.source, f.Line, f.Column, err, c.line, c.column, c.want)
		}
	}
}

// source draws a simple expression.
func source(t *rapid.T, depth int) string {
	if depth == 0 {
		return rapid.SampledFrom([]string{
			"page", "status", "ms", "ok", "gone", "missing", "200", "0", "-3", "12.5", `"/a"`, `""`, "true", "false",
			"nil", "offset", "key",
		}).Draw(t, "leaf")
	}
	sub := func() string { return source(t, rapid.IntRange(0, depth-1).Draw(t, "depth")) }
	switch rapid.IntRange(0, 9).Draw(t, "form") {
	case 0:
		return "not (" + sub() + ")"
	case 1:
		return "-(" + sub() + ")"
	case 2:
		return "((" + sub() + ") ? (" + sub() + ") : (" + sub() + "))"
	}
	operator := rapid.SampledFrom([]string{
		"==", "!=", "<", "<=", ">", ">=", "+", "-", "*", "/", "%", "and", "or", "??", "contains", "startsWith", "endsWith",
	}).Draw(t, "operator")
	return "(" + sub() + " " + operator + " " + sub() + ")"
}

// TestInstructionsAgreeWithMachine runs random expressions both ways: the results are the same, or both
// are errors. Instructions may be stricter about conditions.
func TestInstructionsAgreeWithMachine(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := source(t, 3)
		s := NewScope(format.Shape{Format: format.JSON})
		p, err := s.Compile(text)
		if err != nil || !p.simple {
			return
		}
		f := s.Frame(topicName)
		f.Load(&record.Record{Key: []byte("k"), Value: []byte(doc), Offset: 7})
		simple, simpleErr := p.general(f)
		machine, machineErr := p.run(f)
		if errors.Is(simpleErr, typed.ErrCondition) && machineErr == nil {
			return
		}
		if (simpleErr == nil) != (machineErr == nil) {
			t.Fatalf("%s: typed %s, %v; machine %s, %v", text, show(simple), simpleErr, show(machine), machineErr)
		}
		if simpleErr == nil && (show(simple) != show(machine) || simple.Kind() != machine.Kind()) {
			t.Fatalf("%s: typed %s (%s), machine %s (%s)", text, show(simple), simple.Kind(), show(machine), machine.Kind())
		}
	})
}

func TestInstructionsAllocateNothing(t *testing.T) {
	for _, text := range []string{
		`status == 200 && page != ""`, `page`, `ms * 2 > 20 or page startsWith "/b"`, `value.key == key`,
	} {
		s := NewScope(format.Shape{Format: format.JSON})
		p, err := s.Compile(text)
		if err != nil || !p.simple {
			t.Fatalf("%s is not simple: %v", text, err)
		}
		f := s.Frame(topicName)
		r := &record.Record{Key: []byte("k"), Value: []byte(doc)}
		if n := testing.AllocsPerRun(100, func() {
			f.Load(r)
			if _, err := p.Eval(f); err != nil {
				t.Fatal(err)
			}
		}); n != 0 {
			t.Errorf("%s allocates %v times for a record", text, n)
		}
	}
}

// FuzzCompile looks for expressions that break the compiler or the machine.
func FuzzCompile(f *testing.F) {
	for _, s := range []string{`status == 200 && page != ""`, `user.tags[0]`, `map(user.tags, upper(#))`,
		`let a = 1; a + status`, `1..3`,
		`round(decimal(ms) * 0.1, 2) % 3`, `page[1:string(get(ms))]`, `user.f(take(), sort())`} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, shape := range []format.Shape{{Format: format.JSON}, {Format: format.Raw}} {
			s := NewScope(shape)
			p, err := s.Compile(text)
			if err != nil {
				var fault *CompileError
				if !errors.As(err, &fault) || fault.Line < 1 || fault.Column < 1 {
					t.Fatalf("%q: %v is no fault with a place", text, err)
				}
				continue
			}
			frame := s.Frame(topicName)
			frame.Load(&record.Record{Value: []byte(doc)})
			_, err = p.Eval(frame)
			_ = fmt.Sprint(err)
		}
	})
}

func BenchmarkFilter(b *testing.B) {
	s := NewScope(format.Shape{Format: format.JSON})
	p, err := s.Compile(`status == 200 && page != ""`)
	if err != nil {
		b.Fatal(err)
	}
	f := s.Frame(topicName)
	r := &record.Record{Value: []byte(doc)}
	b.ReportAllocs()
	for b.Loop() {
		f.Load(r)
		if _, err := p.Eval(f); err != nil {
			b.Fatal(err)
		}
	}
}

// TestIntsDoNotWrap: what does not fit is a fault, in instructions and in the machine alike.
func TestIntsDoNotWrap(t *testing.T) {
	const most, least = math.MaxInt64, math.MinInt64
	for _, a := range []int64{
		0, 1, -1, 2, -2, 3, most, least, most - 1, least + 1, 1 << 31, -1 << 32, most / 2, least / 2, 3037000499, 3037000500,
	} {
		for _, b := range []int64{
			0, 1, -1, 2, -2, 3, most, least, most - 1, least + 1, 1 << 31, -1 << 32, most / 2, least / 2, 3037000499, 3037000500,
		} {
			x, y := big.NewInt(a), big.NewInt(b)
			for operator, want := range map[string]*big.Int{
				"+": new(big.Int).Add(x, y), "-": new(big.Int).Sub(x, y), "*": new(big.Int).Mul(x, y),
			} {
				general, generalErr := operation(operator)(row.OfInt(a), row.OfInt(b))
				machine, machineErr := checked(operator, int(a), int(b))
				if !want.IsInt64() {
					if generalErr == nil || machineErr == nil {
						t.Errorf("%d %s %d: %v and %v, want errors", a, operator, b, general.Int(), machine)
					}
					continue
				}
				if generalErr != nil || machineErr != nil || general.Int() != want.Int64() || machine != int(want.Int64()) {
					t.Errorf("%d %s %d = %v (%v), in the machine %v (%v), want %v",
						a, operator, b, general.Int(), generalErr, machine, machineErr, want)
				}
			}
		}
	}
}

// TestTheMachineChecksInts runs expressions that are not simple.
func TestTheMachineChecksInts(t *testing.T) {
	r := record.Record{Key: []byte("k"), Value: []byte(`{"a":1}`)}
	shape := format.Shape{Format: format.JSON}
	for source, want := range map[string]string{`int(a) + 1`: "2", `int(a) * 3 - 5`: "-2", `upper(key) + "-"`: "K-",
		`int(a) + 0.5`:     "1.5",
		`sum([a, 2.5], #)`: "3.5", `sum([int(a), 4])`: "5", `sum([])`: "0"} {
		v, p, err := evaluate(t, shape, source, r)
		if p.simple {
			t.Errorf("%s is simple, so the test shows nothing", source)
		}
		if got := fmt.Sprint(v.Go()); err != nil || got != want {
			t.Errorf("%s = %s, %v, want %s", source, got, err, want)
		}
	}
	for _, source := range []string{`int(a) + 9223372036854775807`, `-9223372036854775807 - int(a) - 1`,
		`int(a) * 9223372036854775807 * 2`,
		`sum([9223372036854775807, int(a)])`, `sum([a, a], int(#) * 9223372036854775807)`,
		`9223372036854775807 + 1`, `a + 2 * (4611686018427387904 + 0)`, `-9223372036854775807 - 2`} {
		if v, _, err := evaluate(t, shape, source, r); err == nil {
			t.Errorf("%s = %v, want an error", source, v.Go())
		}
	}
}

func TestConversionsAndSignsDoNotWrap(t *testing.T) {
	r := record.Record{Value: []byte(`{"least":-9223372036854775808,"one":1,"zero":0,"large":1e30}`)}
	shape := format.Shape{Format: format.JSON}
	for source, want := range map[string]string{
		`int(least / one)`: "-9223372036854775808", `abs(least + 1)`: "9223372036854775807", `int(-7 / 2)`: "-3",
		`abs(-one / 2)`:  "0.5",
		`map([one], -#)`: "[-1]", `string(duration("1h") * 2)`: `"2h0m0s"`,
	} {
		if v, _, err := evaluate(t, shape, source, r); err != nil || show(v) != want {
			t.Errorf("%s = %s, %v, want %s", source, show(v), err, want)
		}
	}
	for _, source := range []string{
		`int(one / zero)`, `int(-one / zero)`, `int(zero / zero)`, `int(large / one)`, `int(least / -1)`,
		`int(2 ** 63)`, `int(1e19)`,
		`abs(least)`, `abs(-9223372036854775807 - 1)`, `map([least], -#)`, `-min(least, one)`, `map([large * 1], int(#))`,
		`duration("1000000h") * 3`, `duration("2000000h") + duration("2000000h")`,
	} {
		if v, _, err := evaluate(t, shape, source, r); err == nil || !strings.Contains(err.Error(), "outside the range") {
			t.Errorf("%s = %s, %v, want an overflow", source, show(v), err)
		}
	}
}

// TestMembersComeInOrder: Go's maps have another order each time, and a record that is read again must give the same.
func TestMembersComeInOrder(t *testing.T) {
	r := record.Record{Value: []byte(`{"m":{"d":1,"b":2,"e":3,"a":4,"c":5},"n":[10,9,2,10]}`)}
	for source, want := range map[string]string{
		`keys(value.m)`:                     `["a","b","c","d","e"]`,
		`values(value.m)`:                   `[4,2,5,1,3]`,
		`toPairs(value.m)[0]`:               `["a",4]`,
		`fromPairs(toPairs(value.m)).c`:     `5`,
		`keys(groupBy(value.n, string(#)))`: `["10","2","9"]`,
		`keys(groupBy(value.n, int(#)))`:    `[2,9,10]`,
		`keys(groupBy([2, 10, 15.5], #))`:   `[2,10,15.5]`,
		`map(keys(value.m), upper(#))[1]`:   `"B"`,
	} {
		for range 10 {
			v, _, err := evaluate(t, format.Shape{Format: format.JSON}, source, r)
			if got := show(v); err != nil || got != want {
				t.Fatalf("%s = %s, %v, want %s", source, got, err, want)
			}
		}
	}
	if v, _, err := evaluate(t, format.Shape{Format: format.JSON}, `keys(value.n)`, r); err == nil {
		t.Errorf("the keys of a list are %s, want an error", show(v))
	}
}

// TestTimeZonesComeWithTheBinary: run it where there are none, CGO_ENABLED=0 go test -trimpath -c, then chroot.
func TestTimeZonesComeWithTheBinary(t *testing.T) {
	r := record.Record{Value: []byte(`{"at":"2026-01-31T23:30:00Z"}`)}
	v, _, err := evaluate(t, format.Shape{Format: format.JSON},
		`date(at).In(timezone("Europe/Berlin")).Format("`+time.DateOnly+`")`, r)
	if got := show(v); err != nil || got != `"2026-02-01"` {
		t.Errorf("%s, %v", got, err)
	}
}
