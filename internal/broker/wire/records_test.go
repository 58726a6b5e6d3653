package wire

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/weirstream/weir/record"
)

// secondOfBatch encodes r behind a record with the timestamp 0.
func secondOfBatch(r record.Record) []byte {
	var b Builder
	b.Add(&record.Record{})
	first := b.Len()
	b.Add(&r)
	return b.buf[first:]
}

// readsPlain reports whether nextPlain takes the record, and checks that it then agrees with next.
func readsPlain(t *testing.T, data []byte) bool {
	fast := Records{batch: &Batch{}, data: data, left: 1}
	general := fast
	var got, want record.Record
	taken := fast.nextPlain(&got)
	if taken {
		if err := general.next(&want); err != nil {
			t.Fatalf("%x is accepted, but %v", data, err)
		}
	}
	if !reflect.DeepEqual(got, want) || fast.left != general.left || len(fast.data) != len(general.data) {
		t.Fatalf("%x gives %+v, want %+v", data, got, want)
	}
	return taken
}

func TestPlainRecordsAreReadAsAllOthers(t *testing.T) {
	value := []byte("value")
	for i, c := range []struct {
		record record.Record
		plain  bool
	}{
		{record.Record{Value: value}, true},
		{record.Record{Key: []byte{}, Value: value, Timestamp: -8192}, true},
		{record.Record{Key: value, Value: []byte{}, Timestamp: 8191}, true},
		{record.Record{Key: make([]byte, 64), Value: make([]byte, 64)}, true},
		{record.Record{Value: value, Timestamp: 8192}, false},
		{record.Record{Value: make([]byte, 8192)}, false},
		{record.Record{Key: value}, false},
		{record.Record{Value: value, Headers: []record.Header{{Key: value, Value: []byte{0}}}}, false},
	} {
		data := secondOfBatch(c.record)
		if got := readsPlain(t, data); got != c.plain {
			t.Errorf("record %d: plain is %v, want %v", i, got, c.plain)
		}
		for at := range min(len(data), 16) {
			readsPlain(t, data[:at])
			damaged := bytes.Clone(data)
			for b := range 256 {
				damaged[at] = byte(b)
				readsPlain(t, damaged)
			}
		}
	}
}

func FuzzPlainRecord(f *testing.F) {
	f.Add(secondOfBatch(record.Record{Key: []byte("key"), Value: []byte("value"), Timestamp: 100}))
	f.Fuzz(func(t *testing.T, data []byte) { readsPlain(t, data) })
}
