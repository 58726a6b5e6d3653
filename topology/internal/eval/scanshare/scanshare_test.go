package scanshare

import (
	"testing"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/record"
)

func TestOnlyTheValuesOfTheCurrentBatchAreShared(t *testing.T) {
	var table Table
	a, b := table.NewReader([]string{"a"}), table.NewReader([]string{"b"})
	expect := func(reader *Reader, r record.Record, want string) {
		t.Helper()
		got, out := "own scan", make([]lazyjson.Span, 1)
		if reader.Locate(&r, out) {
			got = string(out[0].In(r.Value))
		}
		if got != want {
			t.Errorf("%v of %s: got %q, want %q", reader.names, r.Value, got, want)
		}
	}
	first, invalid := record.Record{Offset: 5, Value: []byte(`{"a":1,"b":22}`)},
		record.Record{Offset: 7, Value: []byte(`{"a":1`)}
	far := record.Record{Offset: 1 << 40, Value: first.Value}
	batch := &record.Batch{Records: []record.Record{first, invalid, far}}
	table.Begin(batch)
	expect(a, first, "own scan")
	expect(b, first, "own scan")
	table.End()

	table.Begin(batch)
	expect(a, first, "1")
	expect(b, first, "22")
	for _, r := range []record.Record{
		invalid, invalid, far, {Offset: 5, Value: []byte(`{"b":1,"a":22}`)}, {Offset: 5, Value: first.Value[:9]},
	} {
		expect(a, r, "own scan")
	}
	table.End()
	expect(a, first, "own scan")

	for range pauseBatches { // nearly all offsets of that batch were unused
		table.Begin(batch)
		expect(a, first, "own scan")
		table.End()
	}
	copy(first.Value, `{"b":33,"c":4}`)
	table.Begin(batch)
	expect(b, first, "33")
	expect(a, first, "")

	batch.Records[0].Value = []byte(`{"a":"decoded"}`)
	Renew(&table, batch.Clone())
	expect(a, batch.Records[0], "own scan")
	Renew(&table, batch)
	expect(a, batch.Records[0], `"decoded"`)
	expect(b, first, "own scan")
}
