package stage

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/record"
)

// A price of 9:00 arrives when the watermark is at 9:05. Its change gets the time 9:05, so a join by
// event time has given the orders in between the old price. The change carries the time 9:00 in a
// header, from which the join can tell whether there were such orders.

// meantHeader is the key of that header. Its value is record.InternalPrefix and the time, as
// record.AppendTime writes it.
var meantHeader = []byte("meant for")

// withMeantTime returns the headers of r with its event time. That comes first, because other steps
// look for their own headers at the end.
func withMeantTime(r *record.Record) []record.Header {
	meant := record.Header{Key: meantHeader, Value: record.AppendTime([]byte(record.InternalPrefix), r.Timestamp)}
	return slices.Concat([]record.Header{meant}, r.Headers)
}

// MeantTime returns the event time that a change had in its source, if it was behind the watermark
// there. Only a table with SourceOptions.TellsDelays tells that, and never for a deletion.
func MeantTime(r *record.Record) (t int64, delayed bool) {
	for _, h := range r.Headers {
		if bytes.Equal(h.Key, meantHeader) && h.Internal() && len(h.Value) == len(record.InternalPrefix)+timeSize {
			return record.ReadTime(h.Value[len(record.InternalPrefix):]), true
		}
	}
	return 0, false
}
