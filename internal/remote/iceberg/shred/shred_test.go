package shred

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/files/parquetfile"
	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/iceberg/columns"
	"github.com/weirstream/weir/internal/remote/iceberg/datafile"
)

func newShredder(t testing.TB, target iceberg.Target) (*Shredder, *datafile.Layout) {
	text, small := &schema.Type{Kind: schema.String}, &schema.Type{Kind: schema.Int, Precision: iceberg.Bits32}
	target.Fields = []schema.Field{
		{Name: "id", Type: small}, {Name: "name", Type: text},
		{Name: "price", Type: &schema.Type{Kind: schema.Decimal, Precision: 4, Scale: 2}},
		{Name: "at", Type: &schema.Type{Kind: schema.Time}},
		{Name: "tags", Type: &schema.Type{Kind: schema.Map, Element: &schema.Type{Kind: schema.List, Element: small}}},
	}
	table, _, err := columns.New(&target)
	if err != nil {
		t.Fatal(err)
	}
	layout, err := datafile.NewLayout(table.Fields())
	if err != nil {
		t.Fatal(err)
	}
	return New(layout, &target, func([]byte) {}), layout
}

func TestValuesThatWouldChangeAreRefused(t *testing.T) {
	s, _ := newShredder(t, iceberg.Target{})
	for value, want := range map[string]string{
		`{"id":2147483648}`: "type int", `{"price":100}`: "decimal(4, 2)", `{"price":0.001}`: "decimal(4, 2)",
		`{"at":"24:00:00"}`: "type time", `{"at":"01:00:00.0000001"}`: "type time", `{"name":1}`: "type string",
		`{"tags":{"a":[],"a":[]}}`: "key twice", `{"tags":{"a":1}}`: "not a list", `{"tags":[]}`: "not an object",
		`{"other":1}`: "has no column",
	} {
		if _, err := s.Row([]byte(value)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", value, err, want)
		}
	}
}

func TestKeys(t *testing.T) {
	id, name, both := []string{"id"}, []string{"name"}, []string{"name", "price"}
	for _, c := range []struct {
		target           iceberg.Target
		key, value, want string
	}{
		{iceberg.Target{Key: id}, `7`, `{}`, "[7]"},
		{iceberg.Target{Key: id}, `{"id":7}`, `{"id":7.0}`, "[7]"},
		{iceberg.Target{Key: id, KeyFormat: "int32"}, "\x00\x00\x01\x00", `{}`, "[256]"},
		{iceberg.Target{Key: id, KeyFormat: "json"}, `{"schema":{},"payload":{"id":7}}`, `{}`, "[7]"},
		{iceberg.Target{Key: name}, `null`, `{"name":"null"}`, "[null]"},
		{iceberg.Target{Key: name}, ``, `{}`, "[]"},
		{iceberg.Target{Key: name, KeyFormat: "json"}, `"a\u0062"`, `{"name":"ab"}`, "[ab]"},
		{iceberg.Target{Key: name, TextKey: true}, `{"name":"x"}`, `{}`, `[{"name":"x"}]`},
		{iceberg.Target{Key: both}, `["a",1.5]`, `{"price":1.50}`, "[a 150]"},
		{iceberg.Target{Key: both}, `{"price":1,"name":"a"}`, `{}`, "[a 100]"},
		{iceberg.Target{Key: both}, `["a"]`, `{}`, "exactly the parts (name, price)"},
		{iceberg.Target{Key: both}, `["a",null]`, `{}`, "null or missing"},
		{iceberg.Target{Key: id}, `7`, `{"id":8}`, "differs from the field"},
		{iceberg.Target{Key: name}, "\xff", `{}`, "not UTF-8"},
	} {
		s, _ := newShredder(t, c.target)
		key, err := s.Key([]byte(c.key))
		got := fmt.Sprint(key)
		if err == nil {
			_, err = s.Row([]byte(c.value))
		}
		if err == nil && got != c.want || err != nil && (c.want[0] == '[' || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%q: got %s, %v; want %s", c.key, got, err, c.want)
		}
	}
}

// FuzzRow checks that an accepted record is valid JSON, and returns from a file as it went in.
func FuzzRow(f *testing.F) {
	f.Add([]byte(`1`),
		[]byte(` {"id":1,"name":"\ud800é","price":"-0.5","at":"23:59:59","tags":{"a":[1,null],"":[],"c":null}}`))
	f.Add([]byte(`{"id":2}`), []byte(`{"name":"","x":[tru]}`))
	f.Add([]byte(`3`), []byte(`{} x`))
	s, layout := newShredder(f, iceberg.Target{Key: []string{"id"}, Declared: true})
	w := layout.NewWriter(map[string]string{"write.parquet.compression-codec": "uncompressed"})
	f.Fuzz(func(t *testing.T, key, value []byte) {
		if _, err := s.Key(key); err != nil {
			return
		}
		row, err := s.Row(value)
		if err != nil {
			return
		}
		if !json.Valid(bytes.TrimPrefix(value, []byte("\ufeff"))) {
			t.Fatalf("%q was accepted", value)
		}

		var file bytes.Buffer
		w.Begin(&file)
		want := parquetfile.Pack(nil, s.Values())
		if err := w.Add(row); err != nil {
			t.Fatal(err)
		}
		if _, err := w.End(); err != nil {
			t.Fatal(err)
		}
		var got []byte
		err = layout.Read(bytes.NewReader(file.Bytes()), int64(file.Len()), nil, func(_ int64, row parquet.Row) error {
			got = parquetfile.Pack(got, row)
			return nil
		})
		if err != nil || !bytes.Equal(got, want) {
			t.Fatalf("got %q (%v), want %q", got, err, want)
		}
	})
}
