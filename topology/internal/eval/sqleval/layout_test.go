package sqleval

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/row"
)

func jsonValue(t *testing.T, text string) row.Value {
	v, err := row.FromJSON([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// byMember is the model of layout.change. It decodes each level with encoding/json. change may be nil.
func byMember(text []byte, from, to types.Type, change conversion) (row.Value, error) {
	if !from.IsNested() || text == nil || string(text) == "null" {
		v, err := parse(text, from)
		if err != nil || v.IsNull() || change == nil {
			return v, err
		}
		return change(v, from, to)
	}

	var list []json.RawMessage
	var object map[string]json.RawMessage
	c := composer{isObject: from.Kind != types.Array}
	c.err = json.Unmarshal(text, map[bool]any{true: &object, false: &list}[c.isObject])
	add := func(name string, text []byte, from, to types.Type) {
		v, err := byMember(text, from, to, change)
		c.err = cmp.Or(c.err, err)
		c.add(name, v)
	}

	if from.Kind == types.Struct {
		for i, m := range from.Members() {
			add(to.Members()[i].Name, object[m.Name], m.Type, to.Members()[i].Type)
		}
		return c.value()
	}
	for _, element := range list {
		add("", element, from.Element(), to.Element())
	}
	for _, key := range slices.Sorted(maps.Keys(object)) {
		add(key, object[key], from.Element(), to.Element())
	}
	return c.value()
}

// edits returns the texts in which one byte after the first is removed, replaced or inserted.
func edits(text string) (all []string) {
	pieces := slices.Concat(strings.Split(`"\ ,:.-+019eEa[]{}`, ""), []string{"", "\n", "\xff", "null", `\u0061`, "99"})
	for i := 1; i < len(text); i++ {
		for _, piece := range pieces {
			all = append(all, text[:i]+piece+text[i:], text[:i]+piece+text[i+1:])
		}
	}
	return all
}

func mustParseType(t *testing.T, name string) types.Type {
	parsed, err := ParseType(name)
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

var nestedCases = []struct{ from, to, text string }{
	{"ARRAY<BIGINT>", "ARRAY<DOUBLE>", `[0,-1,null,7,999999999999999999]`},
	{"ARRAY<INT>", "ARRAY<TINYINT>", `[12]`},
	{"ROW<a INT, sku STRING>", "ROW<n INT, `\"` STRING>", `{"a":1,"sku":"é"}`},
	{"ARRAY<TINYINT>", "ARRAY<INT>", `[127]`},
	{"ARRAY<ROW<a INT, sku STRING>>", "ARRAY<ROW<n INT, `\"` STRING>>", `[{"a":1,"sku":"é"},null,{"a":0,"sku":""}]`},
	{"ARRAY<MAP<STRING, ARRAY<BOOLEAN>>>", "ARRAY<MAP<STRING, ARRAY<INT>>>", `[{"b":[],"a":[true,null]}]`},
	{"ROW<d DECIMAL(4,2), f DOUBLE, b BYTES>", "ROW<d INT, f STRING, b BYTES>", `{"d":10.50,"f":0.25,"b":null}`},
	{"ROW<t TIMESTAMP(3), d DATE, c TIME>", "ROW<t DATE, d STRING, c TIME>", `{"t":1000,"d":19000,"c":1000}`},
	{"ROW<l ARRAY<INT>, r ROW<a SMALLINT>>", "ROW<l ARRAY<STRING>, r ROW<b INT>>", `{"l":[],"r":{"a":7}}`},
	{"ROW<d DECIMAL(4,2), f DOUBLE>", "ROW<d STRING, f STRING>", `{"d":0.00,"f":0}`},
	{"MAP<STRING, DOUBLE>", "MAP<STRING, STRING>", `{"":0.000001,"a":9007199254740991,"a ":-2.5,"b":1}`},
}

func TestLayoutsAgreeWithTheirModel(t *testing.T) {
	for _, c := range nestedCases {
		from, to := layoutOf(mustParseType(t, c.from)), layoutOf(mustParseType(t, c.to))
		for _, text := range append(edits(c.text), c.text) {
			compareWithModel(t, text, from, to)
		}

		v, _ := from.parse([]byte(c.text))
		if !from.isNormal(v.Text()) {
			t.Errorf("%s is copied when it is read as %s", v.Text(), c.from)
		}
	}
}

func FuzzLayouts(f *testing.F) {
	for i, c := range nestedCases {
		f.Add(uint8(i), c.text)
	}
	f.Fuzz(func(t *testing.T, i uint8, text string) {
		c := nestedCases[int(i)%len(nestedCases)]
		compareWithModel(t, text, layoutOf(mustParseType(t, c.from)), layoutOf(mustParseType(t, c.to)))
	})
}

func compareWithModel(t *testing.T, text string, from, to *layout) {
	valid, err := lazyjson.Value([]byte(text))
	if err != nil && from.isNormal([]byte(text)) {
		t.Errorf("%q counts as a normal %s", text, from)
	}
	if err != nil || string(valid) == "null" {
		return
	}

	expect := func(to *layout, change conversion) func(row.Value, error) {
		want, wantErr := byMember(valid, from.Type, to.Type, change)
		return func(got row.Value, err error) {
			if got != want || (err == nil) != (wantErr == nil) {
				t.Errorf("%q from %s to %s: got %q, %v; want %q, %v", text, from, to, got.Text(), err, want.Text(), wantErr)
			}
		}
	}
	v := jsonValue(t, string(valid))
	write := func(v row.Value, t, _ types.Type) (row.Value, error) { return written(v, t, []byte("T")) }
	expect(from, nil)(from.convert(v))
	expect(from, write)(from.written(v, []byte("T")))
	expect(to, castValue)(from.change(v, to, castValue))
}
