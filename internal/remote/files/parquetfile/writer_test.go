package parquetfile

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/report/redact"
)

func allTypes() *Schema {
	of := func(k schema.Kind, precision, scale int) *schema.Type {
		return &schema.Type{Kind: k, Precision: precision, Scale: scale}
	}
	many := func(k schema.Kind, t *schema.Type) *schema.Type { return &schema.Type{Kind: k, Element: t} }
	field := func(name string, t *schema.Type) schema.Field { return schema.Field{Name: name, Type: t} }
	number, text := of(schema.Int, 0, 0), of(schema.String, 0, 0)
	item := &schema.Type{
		Kind: schema.Record, Fields: []schema.Field{field("z", many(schema.List, number)), field("a", text)},
	}
	return NewSchema([]schema.Field{
		field("n", number), field("s", text), field("ok", of(schema.Bool, 0, 0)), field("f", of(schema.Float, 0, 0)),
		field("price", of(schema.Decimal, 12, 2)), field("wide", of(schema.Decimal, 38, 18)),
		field("ts", of(schema.Timestamp, 0, 6)), field("wall", of(schema.LocalTimestamp, 0, 3)),
		field("d", of(schema.Date, 0, 0)), field("t", of(schema.Time, 0, 3)), field("id", of(schema.UUID, 0, 0)),
		field("raw", of(schema.Bytes, 0, 0)), field("j", of(schema.Any, 0, 0)),
		field("items", many(schema.List, item)), field("m", many(schema.Map, many(schema.List, number))),
	}, Options{})
}

var samples = []string{
	`{"n":-9223372036854775808,"s":"\u00e9\"","ok":true,"f":"NaN","price":-0.01,"wide":"-99999999999999999999.999999999999999999",
	"ts":"2026-01-31T09:00:00.000001+01:00","wall":"2026-01-31 08:00:00.12","d":"1969-12-31","t":"13:45:00.250",
	"id":"123e4567-e89b-12d3-a456-426614174000","raw":"AP8=","j":{"a":[1]},
	"items":[{"z":[1,null,2],"a":"x"},null,{"z":[]},{"a":"y","z":[3]}],"m":{"k":[1,2],"l":null,"":[]}}`,
	`{"other":null}`,
	`{"n":1,"n":2,"s":"","ok":false,"f":1.5,"price":0,"wide":1.28,"ts":1500,"d":86400000,"raw":"",` +
		`"j":"x","items":[],"m":{}}`,
}

func write(t *testing.T, objects ...string) (content []byte, file *parquet.File) {
	t.Helper()
	var out bytes.Buffer
	s := allTypes()
	shredder, w := s.NewShredder(), s.NewWriter(&out)
	for _, o := range objects {
		row, err := shredder.Shred([]byte(o), nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := w.Add(row); err != nil {
			t.Fatal(err)
		}
		clear(row) // the caller may use the memory again
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	file, err := parquet.OpenFile(bytes.NewReader(out.Bytes()), int64(out.Len()))
	if err != nil || file.NumRows() != int64(len(objects)) {
		t.Fatalf("the file lacks rows: %v", err)
	}
	return out.Bytes(), file
}

func TestValuesThatDoNotFit(t *testing.T) {
	for _, c := range [][2]string{
		{`{"n":1.5}`, "field n: the value does not fit the type int"},
		{`{"n":"HUSH"}`, "type int"},
		{`{"ok":1}`, "type bool"},
		{`{"s":1}`, "type string"},
		{`{"price":0.001}`, "decimal(12,2)"},
		{`{"price":1e10}`, "decimal(12,2)"},
		{`{"wall":"2026-01-31 08:00:00.0001"}`, "timestamp(3)"},
		{`{"d":20000}`, "type date"},
		{`{"ts":1790000000123456}`, "epoch milliseconds"},
		{`{"wall":-1790000000123456}`, "epoch milliseconds"},
		{`{"d":1728000000000000}`, "epoch milliseconds"},
		{`{"t":"25:00:00"}`, "time(6)"},
		{`{"items":{}}`, "not a list"},
		{`{"items":[1]}`, "not an object"},
		{`{"items":[{"HUSH":1}]}`, `field items: the field "HUSH" has no column`},
		{`{"m":{"a":[],"a":[]}}`, "twice"},
		{`{"m":{"a":[` + strings.Repeat("0,", maxValues) + `0]}}`, "more than"},
	} {
		_, err := allTypes().NewShredder().Shred([]byte(c[0]), nil)
		if err == nil || !strings.Contains(err.Error(), c[1]) || strings.Contains(redact.Error(err), "HUSH") {
			t.Errorf("%.50s: got %v, want %q", c[0], err, c[1])
		}
	}
}

func TestALargeFileHasSeveralRowGroups(t *testing.T) {
	var objects []string
	noise := make([]byte, 32<<10)
	for range 3 * rowGroupBytes / 2 / (2 * len(noise)) {
		_, _ = rand.Read(noise)
		objects = append(objects, fmt.Sprintf(`{"s":"%x"}`, noise))
	}
	if _, file := write(t, objects...); len(file.RowGroups()) != 2 {
		t.Errorf("got %d row groups", len(file.RowGroups()))
	}
}

// A record that passes the check but cannot be written would block its partition for ever.
func FuzzACheckedObjectIsWritten(f *testing.F) {
	for _, s := range samples {
		f.Add([]byte(s))
	}
	s := allTypes().NewShredder()
	f.Fuzz(func(t *testing.T, text []byte) {
		object, err := s.Validate(text)
		if err != nil {
			return
		}
		if _, err := s.Shred(object, nil); err == nil {
			write(t, string(object), samples[0])
		}
	})
}

func TestLongValuesAreNoStatistics(t *testing.T) {
	_, file := write(t, `{"n":7,"s":"a"}`, `{"s":"`+strings.Repeat("z", maxBoundBytes+1)+`"}`)
	columns := file.Metadata().RowGroups[0].Columns
	number, text := columns[0].MetaData.Statistics, columns[1].MetaData.Statistics
	if len(number.MaxValue) != 8 || text.MinValue != nil || text.MaxValue != nil {
		t.Errorf("the statistics are %+v and %+v", number, text)
	}
}
