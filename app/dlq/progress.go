package dlq

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/contracts/redrive"
	"github.com/weirstream/weir/record"
)

// ProgressTopic returns the name of the topic that records what has been redriven for a job.
func ProgressTopic(job string) string { return redrive.ProgressTopic(job) }

// progressVersion is the version of entry.
const progressVersion = 1

// entry is the value of a record in the progress topic. The key is the entry's number, counted
// from 0. Compaction therefore removes nothing, and a missing entry is noticed.
type entry struct {
	Version int    `json:"version"`
	Marks   []mark `json:"marks"`
}

// mark lists offsets of one partition.
type mark struct {
	Topic     string         `json:"topic"`
	TopicID   record.TopicID `json:"topic_id"`
	Partition int32          `json:"partition"`
	Offsets   []int64        `json:"offsets"`
}

func encodeEntry(positions []Position) ([]byte, error) {
	e, index := entry{Version: progressVersion}, map[Position]int{}
	for _, p := range slices.SortedFunc(slices.Values(positions), Position.compare) {
		partition := Position{Topic: p.Topic, TopicID: p.TopicID, Partition: p.Partition}
		if _, known := index[partition]; !known {
			index[partition] = len(e.Marks)
			e.Marks = append(e.Marks, mark{Topic: p.Topic, TopicID: p.TopicID, Partition: p.Partition})
		}
		m := &e.Marks[index[partition]]
		m.Offsets = append(m.Offsets, p.Offset)
	}
	return json.Marshal(e)
}

// maxWords limits the memory of progress to about 300 MiB. A word holds up to 64 positions.
const maxWords = 8 << 20

// progress holds the positions of the input records that have been redriven. Some dead letters lack
// the ID of their input topic, so their offset could belong to an earlier topic of the same name.
// For such a dead letter, progress holds the position of the dead letter itself.
type progress struct {
	// bits has a sparse bitmap of offsets for each partition; see locate. words counts the 64-bit
	// words of all bitmaps.
	bits  map[Position]map[int64]uint64
	words int
	// entries is the number of entries that have been read or written.
	entries int
	// next is the first unread offset of the progress topic.
	next int64
}

func newProgress() *progress { return &progress{bits: map[Position]map[int64]uint64{}} }

// locate returns where progress.bits holds p: the key of its partition, which is p with offset 0,
// the index of the word, and the mask of the bit in that word.
func locate(p Position) (partition Position, word int64, bit uint64) {
	word, bit = p.Offset>>6, 1<<(p.Offset&63)
	p.Offset = 0
	return p, word, bit
}

func (g *progress) has(p Position) bool {
	partition, word, bit := locate(p)
	return g.bits[partition][word]&bit != 0
}

func (g *progress) add(p Position) {
	partition, word, bit := locate(p)
	if g.bits[partition] == nil {
		g.bits[partition] = map[int64]uint64{}
	}
	if g.bits[partition][word] == 0 {
		g.words++
	}
	g.bits[partition][word] |= bit
}

// covers reports whether the input record of a dead letter has been redriven. at is the position of
// the dead letter, and origin is that of its input record.
func (g *progress) covers(at, origin Position) bool {
	if origin.TopicID.IsZero() {
		return g.has(at)
	}
	return g.has(origin)
}

var errProgressLost = errors.New("records of it were deleted, so it no longer tells what has been redriven; " +
	"delete it together with the dead letters that were redriven")

// read adds the entries of t below the offset end.
func (g *progress) read(ctx context.Context, c *scan.Client, t *scan.Topic, end int64) error {
	err := c.Each(ctx, t, scan.Only(0, scan.Span{From: max(g.next, t.Spans[0].From), To: end}), g.apply)
	// The topic once had records and all are gone, so apply had no entry in which to notice the
	// gap.
	if err == nil && g.entries == 0 && t.Spans[0].From > 0 {
		err = errProgressLost
	}
	if err != nil {
		return fmt.Errorf("progress topic %s: %w", t.Name, err)
	}
	g.next = end
	return nil
}

// apply adds the entry in one record of the progress topic. It fails if an earlier entry is
// missing, or if the positions exceed maxWords.
func (g *progress) apply(r *scan.Record) error {
	var e entry
	switch err := json.Unmarshal(r.Value, &e); {
	case e.Version > progressVersion:
		return fmt.Errorf("offset %d has version %d; use the release of Weir that wrote it", r.Offset, e.Version)
	case err != nil || e.Version != progressVersion:
		return fmt.Errorf("offset %d was not written by weir dlq redrive", r.Offset)
	case string(r.Key) != strconv.Itoa(g.entries):
		return errProgressLost
	}
	for _, m := range e.Marks {
		for _, offset := range m.Offsets {
			g.add(Position{m.Topic, m.TopicID, m.Partition, offset})
		}
	}
	g.entries++
	if g.words > maxWords {
		return fmt.Errorf("it lists more than %d records; delete it together with the dead letters that were redriven",
			maxWords)
	}
	return nil
}
