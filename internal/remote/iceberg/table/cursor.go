package table

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/remote/iceberg/metadata"
	"github.com/weirstream/weir/record"
)

const (
	// cursorPrefix and the topic's name form the key of a cursor, in summaries and in the properties.
	// The job's name is no part of it, so a renamed job does not append everything again.
	cursorPrefix  = "weir.cursor."
	cursorVersion = 1
)

// Offsets is a position in all partitions of the sink's topic. Its zero value has no partition.
type Offsets struct {
	TopicID record.TopicID `json:"topic_id"`
	// Next has the next offset of each partition, or -1. Epochs has the leader epoch at each.
	Next   []int64 `json:"offsets"`
	Epochs []int32 `json:"epochs"`
}

// Equal reports whether both cover the same records.
func (o Offsets) Equal(other Offsets) bool {
	return o.TopicID == other.TopicID && slices.Equal(o.Next, other.Next)
}

// Clone returns a copy with its own memory.
func (o Offsets) Clone() Offsets {
	return Offsets{o.TopicID, slices.Clone(o.Next), slices.Clone(o.Epochs)}
}

// Or returns the position in the partition of first, or first itself if there is none.
func (o Offsets) Or(first record.Position) record.Position {
	if p := int(first.Partition); p < len(o.Next) && o.Next[p] >= 0 {
		first.TopicID, first.Offset, first.LeaderEpoch = o.TopicID, o.Next[p], o.Epochs[p]
	}
	return first
}

// Set moves one partition.
func (o *Offsets) Set(p record.Position) {
	for len(o.Next) <= int(p.Partition) {
		o.Next, o.Epochs = append(o.Next, -1), append(o.Epochs, -1)
	}
	o.TopicID, o.Next[p.Partition], o.Epochs[p.Partition] = p.TopicID, p.Offset, p.LeaderEpoch
}

// cursor is what each commit stores, in its snapshot's summary and in a property of the table. The
// summary follows a rollback, and the property survives an expiry.
type cursor struct {
	Version int `json:"version"`
	// Number counts the sink's commits, and Sequence is the sequence number of this one's snapshot.
	Number   int64 `json:"number"`
	Sequence int64 `json:"sequence"`
	Offsets
}

// Progress is what the table knows about the sink.
type Progress struct {
	// Number is that of the sink's last commit. It never falls, not even at a rollback.
	Number int64
	// Offsets are those up to which the head has the topic's records.
	Offsets Offsets
	// RolledBack is true if the head does not descend from the sink's last commit.
	RolledBack bool
	// Unknown is true if nothing tells which records the head has after a rollback. Offsets are then
	// those of the last commit.
	Unknown bool
}

func (t *Table) cursorKey() string { return cursorPrefix + t.Topic }

// HasOtherCursor reports whether a sink has written another topic to the table.
func (t *Table) HasOtherCursor() bool {
	for key := range t.Properties {
		if strings.HasPrefix(key, cursorPrefix) && key != t.cursorKey() {
			return true
		}
	}
	return false
}

// parseCursor returns nil for an empty text.
func (t *Table) parseCursor(text string) (*cursor, error) {
	if text == "" {
		return nil, nil
	}
	c := &cursor{}
	err := json.Unmarshal([]byte(text), c)
	switch {
	case c.Version > cursorVersion:
		return nil, fmt.Errorf("a later release of Weir has written the table's %s; run that release", t.cursorKey())
	case err != nil || c.Version < 1 || len(c.Next) != len(c.Epochs):
		return nil, fmt.Errorf("the table's %s is damaged; set that property to its value in the summary of the "+
			"latest snapshot that has it", t.cursorKey())
	}
	return c, nil
}

// cursorOf returns nil unless the sink has committed s. It ignores a summary that was copied.
func (t *Table) cursorOf(s *metadata.Snapshot) (*cursor, error) {
	c, err := t.parseCursor(s.Summary()[t.cursorKey()])
	if c != nil && c.Sequence != s.Sequence {
		return nil, nil
	}
	return c, err
}

// NumberOf returns the number of the sink's commit that has made s, or 0.
func (t *Table) NumberOf(s *metadata.Snapshot) int64 {
	if c, _ := t.cursorOf(s); c != nil { // a snapshot with a damaged cursor counts as another program's
		return c.Number
	}
	return 0
}

func (t *Table) readProgress() (Progress, error) {
	last, err := t.parseCursor(t.Properties[t.cursorKey()])
	if err != nil {
		return Progress{}, err
	}
	if last == nil {
		last = &cursor{}
	}

	var oldest int64
	for s := range t.Ancestors(t.Head) {
		c, err := t.cursorOf(s)
		if err != nil {
			return Progress{}, err
		}
		if c != nil {
			return Progress{Number: max(c.Number, last.Number), Offsets: c.Offsets, RolledBack: c.Number < last.Number}, nil
		}
		oldest = s.Sequence
	}
	// If the last commit is older than all ancestors, it has expired. Otherwise it was rolled back.
	isGone := last.Sequence > oldest
	return Progress{Number: last.Number, Offsets: last.Offsets, RolledBack: isGone, Unknown: isGone}, nil
}
