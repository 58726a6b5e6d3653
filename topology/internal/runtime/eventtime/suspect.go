package eventtime

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
)

// Two mistakes give event times that are valid but wrong. Seconds that are read as milliseconds put
// all records into January 1970. A wrong time zone or a fast clock puts an event after the moment
// at which it was written to Kafka. This file notices both, and changes no time.

// endOf1970 bounds the times that may be a recent time read in too small a unit. A time counts as
// recent from 1990 to 2100.
const endOf1970, firstRecent, lastRecent = 31_536_000_000, 631_152_000_000, 4_102_444_800_000

// watchUnit raises a notice for the time t, which lies in 1970, if the same number would be a
// recent time in a larger unit. The small numbers that tests use as times are not recent in any
// unit.
func (a *Assigner) watchUnit(t int64, r *record.Record) {
	meant := t
	// Try the units that are larger than a.Unit, from the nearest up to seconds.
	for _, unit := range slices.Backward(Units()[:max(slices.Index(Units(), a.Unit), 0)]) {
		meant *= 1000
		if meant >= lastRecent {
			return
		}
		if meant >= firstRecent && a.Notices.Count(notice.Epoch) {
			text := fmt.Sprintf("the event time is %s; with unit: %s it is about %s", Format(t), unit, Format(meant))
			if a.From == nil {
				text = fmt.Sprintf("the Kafka timestamp is %s; as seconds it is %s", Format(t), Format(meant))
			}
			a.Notices.Keep(notice.Epoch, notice.Example{Source: r.Source, Partition: r.Partition, Offset: r.Offset, Text: text})
		}
	}
}

// watch examines the event time t of a record that still has its Kafka timestamp. It checks the
// unit of a time in 1970, and calls a.Early if t is more than a.Tolerance after a valid Kafka
// timestamp.
func (a *Assigner) watch(t int64, r *record.Record) {
	if t < endOf1970 && t > 0 {
		a.watchUnit(t, r)
	}
	if r.Timestamp >= 0 && t-r.Timestamp > a.Tolerance.Milliseconds() && a.Early != nil {
		a.Early(r, t)
	}
}
