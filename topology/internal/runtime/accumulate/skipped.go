package accumulate

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/row"
)

// An edit may add an aggregate, whose accumulator then covers only later records. A record that was
// already waiting in the state may lack the field that it reads. So an internal header names the
// accumulators that skip the record.

var skippedHeader = []byte("skipped accumulators")

// Skipped has a byte for each accumulator, which is 1 if that one skips a record. It is nil for an
// ordinary record.
type Skipped []byte

func (s Skipped) has(field int) bool { return field < len(s) && s[field] == 1 }

// HasAll reports whether each of the given accumulators skips the record.
func (s Skipped) HasAll(fields []int) bool {
	return !slices.ContainsFunc(fields, func(field int) bool { return !s.has(field) })
}

// CutSkipped removes skippedHeader from r, and returns its content, or nil if r has no such header.
func CutSkipped(r *record.Record) Skipped {
	for i, h := range r.Headers {
		if h.Internal() && bytes.Equal(h.Key, skippedHeader) {
			r.Headers = slices.Concat(r.Headers[:i], r.Headers[i+1:])
			return h.Value[len(record.InternalPrefix):]
		}
	}
	return nil
}

// HeaderAfter returns the header for a record that waits through an edit. The accumulators that
// skipped the record still do, and those that the edit adds skip it too. sources is the result of
// Fields.Match.
func (s Skipped) HeaderAfter(sources []int) record.Header {
	next := make(Skipped, len(sources))
	for i, source := range sources {
		if source < 0 || s.has(source) {
			next[i] = 1
		}
	}
	return record.Header{Key: skippedHeader, Value: append([]byte(record.InternalPrefix), next...)}
}

// EvalExcept returns the argument of each column, valid until the next call. The skipped columns
// get null, and their arguments are not evaluated.
func (a *Arguments) EvalExcept(r *record.Record, skipped Skipped) ([]row.Value, error) {
	a.frame.Load(r)
	return a.evalEach(skipped)
}
