package failing

import (
	"bytes"
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
)

// A stored failure is its record, with the key group of its ID and a last header. The value of that
// header is storedMark, the ID after its length, and the text of the error.
const storedMark = record.InternalPrefix + "failed"

// Stored returns the failures as records for a checkpoint.
func (f *Rows) Stored() (records []record.Record) {
	for e := f.order.Front(); e != nil; e = e.Next() {
		failure := e.Value.(*Failure)
		header := append(sized.Append([]byte(storedMark), []byte(failure.id)), failure.Cause.Error()...)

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
		if !ok {
			return errors.New("the stored error of a row is corrupt")
		}

		group := r.Group
		r.Group = record.NoGroup
		r.Headers = r.Headers[:len(r.Headers)-1]
		f.add(string(id), group, &r, errors.New(string(cause)))
	}
	return nil
}
