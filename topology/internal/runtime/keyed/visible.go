package keyed

import "github.com/weirstream/weir/record"

// A record with event time also keeps its Kafka timestamp, and a source can ask that the outputs
// show that timestamp instead. The event time is then hidden: it still orders the records inside
// the job. This file gives a handler the time that the outputs will show.

// VisibleTime returns the Kafka timestamp of the call's record, if results show that timestamp in place
// of the event time. Otherwise it returns t.
func (c *Call) VisibleTime(t int64) int64 {
	if c.ShowsKafkaTime() {
		return c.cause.KafkaTime()
	}
	return t
}

// ShowsKafkaTime reports whether the call is for a record whose event time is hidden from results.
func (c *Call) ShowsKafkaTime() bool { return c.cause != nil && c.cause.Written.Visible() }

// BlankAt returns a record with the key of the call and no value, for a stored row that is emitted
// again after an edit. Such a row has only its event time t. If t lies in the future, Kafka may refuse
// it as a timestamp, so the record is marked to be written with the current time instead.
func (c *Call) BlankAt(t int64) record.Record {
	blank := c.Blank()
	blank.Timestamp = t
	if now := c.op.ctx.Now().UnixMilli(); t > now {
		blank.Written = record.WrittenAt(now, true)
	}
	return blank
}
