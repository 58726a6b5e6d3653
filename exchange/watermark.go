package exchange

import (
	"encoding/binary"

	"github.com/weirstream/weir/record"
)

// SendWatermark queues w after everything that was sent so far. It replaces the watermark of the
// last queued batch if there is one, so watermarks add at most one message per barrier to a
// channel. Like a barrier, a watermark needs neither capacity nor credit.
func (c *Channel) SendWatermark(w record.Watermark) {
	// The sender is still filling a batch (open.go), and the watermark must follow its records.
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

// maxWatermark is the most bytes that a watermark takes in a frame: one byte of flags and eleven
// numbers. It excludes the list Leads, whose length varies; see appendWatermark.
const maxWatermark = 1 + 11*binary.MaxVarintLen64

// The flags of a watermark. loadingFlag encodes Watermark.Loading, which is true while a table
// upstream is still reading its initial rows. roundsLoadingFlag encodes Rounds.Loading, which tells
// other subtasks the same about the tables of this subtask's lookups. It also covers the reading of
// stream records that earlier rounds have released. roundsFlag says that the two numbers of Rounds
// are present. A job whose plan has version 2 (see topology.PlanVersion) sets only loadingFlag.
const (
	loadingFlag = 1 << iota
	roundsFlag
	roundsLoadingFlag
	firstUnknownFlag
)

// appendWatermark encodes w: the flags, the two times of w itself, the seven times of its Front,
// then its Rounds and its Leads if it has any. Package record defines them. Front tells how far the
// records in Kafka have been read. Rounds tells how far the tables of lookups have been read. Leads
// tell other subtasks how far the sources of this one are.
func appendWatermark(to []byte, w record.Watermark) []byte {
	var flags byte
	if w.Loading {
		flags |= loadingFlag
	}
	if w.Rounds.Passed != 0 || w.Rounds.Joined != 0 {
		flags |= roundsFlag
	}
	if w.Rounds.Loading {
		flags |= roundsLoadingFlag
	}
	to = append(to, flags)
	f := &w.Front
	times := [...]int64{w.Time, w.Greatest, f.Read, f.Settled, f.Released, f.Greatest, f.Current, f.Written, f.Reached}
	for _, t := range times {
		to = binary.AppendVarint(to, t)
	}
	if flags&roundsFlag != 0 {
		to = binary.AppendVarint(to, w.Rounds.Passed)
		to = binary.AppendVarint(to, w.Rounds.Joined)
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

// decodeWatermark reads the output of appendWatermark. It rejects a truncated body and unknown
// flags.
func decodeWatermark(body []byte) (record.Watermark, error) {
	d := decoder{body: body}
	flags := d.byte()
	w := record.Watermark{Loading: flags&loadingFlag != 0, Time: d.varint(), Greatest: d.varint()}
	w.Front = record.Front{
		Read: d.varint(), Settled: d.varint(), Released: d.varint(), Greatest: d.varint(), Current: d.varint(),
		Written: d.varint(), Reached: d.varint(),
	}
	if flags&roundsFlag != 0 {
		w.Rounds = record.Rounds{Passed: d.varint(), Joined: d.varint()}
	}
	w.Rounds.Loading = flags&roundsLoadingFlag != 0
	for !d.failed && d.at < len(body) {
		if w.Leads == nil {
			w.Leads = new(record.Leads)
		}
		*w.Leads = append(*w.Leads, record.Lead{Watermark: d.varint(), Slowest: d.varint(), Furthest: d.varint()})
	}
	if d.failed || flags >= firstUnknownFlag {
		return w, errBody
	}
	return w, nil
}
