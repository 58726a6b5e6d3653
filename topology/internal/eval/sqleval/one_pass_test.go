package sqleval

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/sql/types"
	"github.com/weirstream/weir/topology/row"
)

func jsonValue(t *testing.T, text string) row.Value {
	v, err := row.FromJSON([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// indented returns text with spaces at every level. One pass refuses such a text.
func indented(t *testing.T, text string) row.Value {
	var spaced bytes.Buffer
	if err := json.Indent(&spaced, []byte(text), "", " "); err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	// Indent leaves an empty array as it is. No string of these tests holds both brackets.
	return jsonValue(t, strings.ReplaceAll(spaced.String(), "[]", "[ ]"))
}

// rebuildByLevel is the reference. It calls rebuildAny for each nested ARRAY and ROW, because change
// would hand them to the one pass.
func rebuildByLevel(t *testing.T, v row.Value, from, to types.Type, change conversion) (row.Value, error) {
	spaced := indented(t, string(v.Text()))
	if change == nil {
		return rebuildAny(spaced, from, to, nil)
	}
	return rebuildAny(spaced, from, to, func(member row.Value, from, to types.Type) (row.Value, error) {
		if haveOneShape(from, to) {
			return rebuildByLevel(t, member, from, to, change)
		}
		return change(member, from, to)
	})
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

func TestOnePassGivesTheResultOfTheGeneralPath(t *testing.T) {
	for _, c := range []struct{ from, to, text string }{
		{"ARRAY<BIGINT>", "ARRAY<DOUBLE>", `[0,-1,null,7,999999999999999999]`},
		{"ARRAY<INT>", "ARRAY<TINYINT>", `[12]`},
		{"ROW<a INT, sku STRING>", "ROW<n INT, `\"` STRING>", `{"a":1,"sku":"é"}`},
		{"ARRAY<TINYINT>", "ARRAY<INT>", `[127]`},
		{"ARRAY<ROW<a INT, sku STRING>>", "ARRAY<ROW<n INT, `\"` STRING>>", `[{"a":1,"sku":"é"},null,{"a":0,"sku":""}]`},
		{"ARRAY<MAP<STRING, ARRAY<BOOLEAN>>>", "ARRAY<MAP<STRING, ARRAY<INT>>>", `[{"b":[],"a":[true,null]}]`},
		{"ROW<d DECIMAL(4,2), f DOUBLE, b BYTES>", "ROW<d INT, f STRING, b BYTES>", `{"d":10.50,"f":0.25,"b":null}`},
		{"ROW<t TIMESTAMP(3), d DATE, c TIME>", "ROW<t DATE, d STRING, c TIME>", `{"t":1000,"d":19000,"c":1000}`},
		{"ROW<l ARRAY<INT>, r ROW<a SMALLINT>>", "ROW<l ARRAY<STRING>, r ROW<b INT>>", `{"l":[],"r":{"a":7}}`},
	} {
		from := mustParseType(t, c.from)
		write := func(v row.Value, t, _ types.Type) (row.Value, error) { return written(v, t, []byte("T")) }
		compareRebuilds(t, c.text, from, from, nil)
		compareRebuilds(t, c.text, from, from, write)
		compareRebuilds(t, c.text, from, mustParseType(t, c.to), castValue)
	}
}

// compareRebuilds requires that one pass takes text, and that it is right for each edit that it takes.
func compareRebuilds(t *testing.T, text string, from, to types.Type, change conversion) {
	for _, edited := range append(edits(text), text) {
		v := jsonValue(t, edited)
		got, ok := rebuildInOnePass(v, from, to, change)
		if !ok && edited != text {
			continue
		}
		if want, err := rebuildByLevel(t, v, from, to, change); err != nil || got != want {
			t.Errorf("%q from %s to %s: got %q, want %q and %v", edited, from, to, got.Text(), want.Text(), err)
		}
	}
}
