package failing

import (
	"bytes"
	"errors"
	"testing"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/report/columnerror"
	"github.com/weirstream/weir/record"
)

func TestARetractionCancelsOneOfTwoEqualRows(t *testing.T) {
	var rows, restored Rows
	id := ID{Key: []byte("k"), Row: []byte("row")}
	for range 2 {
		rows.Begin(3, id)
		rows.Hold(&record.Record{Value: id.Row}, columnerror.Wrap("n", errors.New("bad")))
	}
	if rows.Hold(new(record.Record), errors.New("of no row")) {
		t.Error("an error is held without Begin")
	}

	stored := rows.Stored()
	const header = "\xffweir internal\x00failed\x06\x01k\x03row\x01nbad"
	if r := stored[0]; r.Group != 3 || string(r.Headers[0].Value) != header {
		t.Errorf("the stored form has changed: group %d, header %q", r.Group, r.Headers[0].Value)
	}
	if err := restored.Restore(stored); err != nil {
		t.Fatal(err)
	}

	restored.Retract(new(record.Record), ID{Key: []byte("kr"), Row: []byte("ow")})
	restored.Retract(new(record.Record), id)
	f := restored.Take()
	column, cause := columnerror.Split(f.Cause)
	if column != "n" || cause.Error() != "bad" || len(f.Record.Headers) > 0 || restored.bytes != 0 {
		t.Errorf("took %+v, and %d bytes remain", f, restored.bytes)
	}
}

func FuzzRestore(f *testing.F) {
	f.Add([]byte("\x02id\x01ncause"))
	f.Add([]byte("\x09id"))
	f.Fuzz(func(t *testing.T, content []byte) {
		var rows Rows
		records := []record.Record{{Headers: []record.Header{{Value: append([]byte(storedMark), content...)}}}}
		if rows.Restore(records) != nil {
			return
		}
		id, cause, ok := parse(&rows.Stored()[0])
		column, text, _ := sized.Cut(cause)
		if !ok || !bytes.Contains(content, id) || !bytes.HasSuffix(content, append(column, text...)) {
			t.Errorf("%q became %q and %q", content, id, cause)
		}
	})
}
