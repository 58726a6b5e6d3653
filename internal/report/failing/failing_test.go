package failing

import (
	"bytes"
	"errors"
	"testing"

	"github.com/weirstream/weir/record"
)

func TestARetractionCancelsOneOfTwoEqualRows(t *testing.T) {
	var rows, restored Rows
	id := ID{Key: []byte("k"), Row: []byte("row")}
	for range 2 {
		rows.Begin(3, id)
		rows.Hold(&record.Record{Value: id.Row}, errors.New("bad"))
	}
	if rows.Hold(new(record.Record), errors.New("of no row")) {
		t.Error("an error is held without Begin")
	}

	stored := rows.Stored()
	const header = "\xffweir internal\x00failed\x06\x01k\x03rowbad"
	if r := stored[0]; r.Group != 3 || string(r.Headers[0].Value) != header {
		t.Errorf("the stored form has changed: group %d, header %q", r.Group, r.Headers[0].Value)
	}
	if err := restored.Restore(stored); err != nil {
		t.Fatal(err)
	}

	restored.Retract(new(record.Record), ID{Key: []byte("kr"), Row: []byte("ow")})
	restored.Retract(new(record.Record), id)
	if f := restored.Take(); f.Cause.Error() != "bad" || len(f.Record.Headers) > 0 || restored.bytes != 0 {
		t.Errorf("took %+v, and %d bytes remain", f, restored.bytes)
	}
}

func FuzzRestore(f *testing.F) {
	f.Add([]byte("\x02idcause"))
	f.Add([]byte("\x09id"))
	f.Fuzz(func(t *testing.T, content []byte) {
		var rows Rows
		records := []record.Record{{Headers: []record.Header{{Value: append([]byte(storedMark), content...)}}}}
		if rows.Restore(records) != nil {
			return
		}
		if id, cause, ok := parse(&rows.Stored()[0]); !ok || !bytes.HasSuffix(content, append(id, cause...)) {
			t.Errorf("%q became %q and %q", content, id, cause)
		}
	})
}
