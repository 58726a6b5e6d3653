package exchange

import (
	"encoding/binary"

	"github.com/weirstream/weir/record"
)

// SendWatermark puts w behind everything that was sent so far. It replaces the watermark of the last
// queued batch if there is one, so watermarks add at most one message per barrier to a channel. Like
// a barrier, a watermark needs neither capacity nor credit.
func (c *Channel) SendWatermark(w record.Watermark) {
	if c.open.Batch != nil {
		c.open.Watermark, c.open.HasWatermark = w, true
		return
	}
	c.mu.Lock()
	if queue := c.mu.queue.All(); len(queue) > 0 && queue[len(queue)-1].Batch != nil {
		last := &queue[len(queue)-1]
		last.Watermark, last.HasWatermark = w, true
	} else {
		c.mu.queue.Push(Message{Batch: new(record.Batch), Watermark: w, HasWatermark: true, onlyWatermark: true})
		c.length.Add(1)
	}
	c.mu.Unlock()
	c.wakeReceiver()
}

// maxWatermark is the most bytes that a watermark takes in a frame, without its leads.
const maxWatermark = 1 + 12*binary.MaxVarintLen64

// The flags of a watermark.
const loadingFlag, pendingFlag, historyFlag = 1, 2, 4

func appendWatermark(to []byte, w record.Watermark) []byte {
	var flags byte
	if w.Loading {
		flags |= loadingFlag
	}
	lags := w.Front.Lags
	if lags.History {
		flags |= historyFlag
	}
	if lags.Pending {
		flags |= pendingFlag
	}
	to = binary.AppendVarint(binary.AppendVarint(append(to, flags), w.Time), w.Greatest)
	for _, t := range [...]int64{w.Front.Read, w.Front.Settled, w.Front.Released, w.Front.Greatest, w.Front.Current} {
		to = binary.AppendVarint(to, t)
	}
	to = binary.AppendVarint(to, lags.Greatest)
	to = binary.AppendVarint(to, lags.Least)
	for _, sources := range [...]uint64{lags.Sources, lags.Measured, lags.Heard} {
		to = binary.AppendVarint(to, int64(sources))
	}
	if w.Leads != nil { // they fill the rest of the frame
		for _, lead := range *w.Leads {
			for _, t := range [...]int64{lead.Watermark, lead.Slowest, lead.Furthest} {
				to = binary.AppendVarint(to, t)
			}
		}
	}
	return to
}

func decodeWatermark(body []byte) (record.Watermark, error) {
	d := decoder{body: body}
	flags := d.byte()
	w := record.Watermark{Loading: flags&loadingFlag != 0, Time: d.varint(), Greatest: d.varint()}
	w.Front = record.Front{
		Read: d.varint(), Settled: d.varint(), Released: d.varint(), Greatest: d.varint(), Current: d.varint(),
	}
	w.Front.Lags = record.Lags{
		Greatest: d.varint(), Least: d.varint(), Sources: uint64(d.varint()), Measured: uint64(d.varint()),
		Heard: uint64(d.varint()), Pending: flags&pendingFlag != 0, History: flags&historyFlag != 0,
	}
	for !d.failed && d.at < len(body) {
		if w.Leads == nil {
			w.Leads = new(record.Leads)
		}
		*w.Leads = append(*w.Leads, record.Lead{Watermark: d.varint(), Slowest: d.varint(), Furthest: d.varint()})
	}
	if d.failed || flags > loadingFlag|pendingFlag|historyFlag {
		return w, errBody
	}
	return w, nil
}
