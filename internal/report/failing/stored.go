package failing

import (
	"bytes"
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/report/columnerror"
	"github.com/weirstream/weir/record"
)

// A checkpoint stores a failure as its rejected record, with the key group of its ID and one more
// header. The value of that last header has four parts: storedMark, the ID, the failing column, and
// the text of the error. The ID and the column are each preceded by their length.
const storedMark = record.InternalPrefix + "failed"

// Stored returns the failures as records for a checkpoint.
func (f *Rows) Stored() (records []record.Record) {
	for e := f.order.Front(); e != nil; e = e.Next() {
		failure := e.Value.(*Failure)
		column, cause := columnerror.Split(failure.Cause)
		header := sized.Append([]byte(storedMark), []byte(failure.id))
		header = sized.Append(header, []byte(column))
		header = append(header, cause.Error()...)

		r := failure.Record
		r.Group = failure.group
		r.Headers = append(slices.Clip(r.Headers), record.Header{Value: header})
		records = append(records, r)
	}
	return records
}

// IsStored reports whether records are a result of Stored.
func IsStored(records []record.Record) bool {
	if len(records) == 0 {
		return false
	}
	_, _, ok := parse(&records[0])
	return ok
}

// parse reads the last header of a stored failure. cause has the column and the text of the error,
// still encoded. ok is false if r has no such header.
func parse(r *record.Record) (id, cause []byte, ok bool) {
	if len(r.Headers) == 0 {
		return nil, nil, false
	}
	rest, marked := bytes.CutPrefix(r.Headers[len(r.Headers)-1].Value, []byte(storedMark))
	if !marked {
		return nil, nil, false
	}
	return sized.Cut(rest)
}

// Restore adds the failures in a result of Stored.
func (f *Rows) Restore(records []record.Record) error {
	for _, r := range records {
		id, cause, ok := parse(&r)
		column, text, hasColumn := sized.Cut(cause)
		if !ok || !hasColumn {
			return errors.New("the stored error of a row is corrupt")
		}

		group := r.Group
		r.Group = record.NoGroup
		r.Headers = r.Headers[:len(r.Headers)-1]
		f.add(string(id), group, &r, columnerror.Join(string(column), errors.New(string(text))))
	}
	return nil
}
