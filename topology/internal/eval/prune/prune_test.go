package prune

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
)

var (
	members = []string{"a", `b"`}
	padding = `"pad":"` + strings.Repeat("x", 2*MinSaving) + `"`
)

func objectPruner() func(string) string {
	shape := format.Shape{Format: format.JSON}
	f := expression.NewScope(shape).Frame(nil)
	prune := New(&shape, members, f)
	return func(value string) string {
		r := record.Record{Value: []byte(value)}
		f.Load(&r)
		return string(prune(new(record.Batch), r.Value))
	}
}

// objectCases has values with their pruned forms, or with none if they stay whole.
var objectCases = [][2]string{
	{`{"a":1,` + padding + `}`}, // the second member is still unseen
	{`{"b\"": [1.50, "\u0041"],` + padding + `,"a":null}`, `{"a":null,"b\"":[1.50, "\u0041"]}`},
	{`{"a":1,"\u0061":2,` + padding + `}`, `{"a":2}`},
	{`{` + padding + `}`, `{}`},
	{`{"a":1,"short":2}`},
	{`{"a":1,` + padding + `,}`},
	{`[{` + padding + `}]`},
}

func TestObjects(t *testing.T) {
	prune := objectPruner()
	for _, c := range objectCases {
		if c[1] == "" {
			c[1] = c[0]
		}
		if got := prune(c[0]); got != c[1] {
			t.Errorf("%s became %s, want %s", c[0], got, c[1])
		}
	}
}

func FuzzObjectsKeepTheirMembersAndErrors(f *testing.F) {
	for _, c := range objectCases {
		f.Add(c[0])
	}
	f.Fuzz(func(t *testing.T, value string) {
		prune := objectPruner()
		prune(objectCases[1][0])
		var got, want [2][]byte
		pruned := prune(value)
		gotErr, wantErr := lazyjson.Fields([]byte(pruned), members, got[:]), lazyjson.Fields([]byte(value), members, want[:])
		if (gotErr != nil || wantErr != nil) && pruned != value || !reflect.DeepEqual(got, want) {
			t.Errorf("%q became %q", value, pruned)
		}
	})
}

func TestRows(t *testing.T) {
	shape := format.Shape{Format: format.Row, Fields: row.Schema{Columns: []row.Column{
		{Name: "pad", Type: row.String}, {Name: "n", Type: row.Int}, {Name: "any", Type: row.Any},
	}}}
	with := func(pad row.Value) []byte {
		value, err := shape.Fields.Append(nil, []row.Value{pad, row.OfInt(7), row.OfString("a\n")})
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
	got := New(&shape, []string{"n", "any"}, nil)(new(record.Batch), with(row.OfString(padding)))
	if want := with(row.Value{}); !bytes.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
