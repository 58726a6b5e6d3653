package deliver

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/weirstream/weir/sidecar/internal/instance/mutablenotes"
)

// The warning that a destination lacks records must outlast a restart. This file stores what
// loss.go knows about each partition as a note in the checkpoint store.
//
// A fill is the first delivery of a partition to an empty keyed destination.

const (
	// lossNotes is the kind of the notes in the checkpoint store.
	lossNotes       = "losses"
	lossNoteVersion = 1
)

// lossNote passes the history of one partition on to later attempts. It is a stored format. A
// partition with an empty history has no note.
type lossNote struct {
	Version     int    `json:"version"`
	Destination string `json:"destination"`
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	history
}

// history has the facts about a destination that its cursor does not tell.
type history struct {
	// FillBegan is when a keyed destination had no record of the partition, and FillEnd is where the
	// partition ended then. Both are zero after the fill.
	FillBegan time.Time `json:"fill_began,omitzero"`
	FillEnd   int64     `json:"fill_end,omitempty"`
	// AcceptedStart is the offset at which --accept-loss has let a fill begin.
	AcceptedStart int64 `json:"accepted_start,omitempty"`
	// Loss describes the first loss that nobody has accepted, or is empty.
	Loss string `json:"loss,omitempty"`
	// CaughtUp is the time of readmark.Mark for a keyed destination of a compacted topic, rounded up;
	// see expired.go. A note may lack this member, and a binary that does not know it ignores it.
	CaughtUp time.Time `json:"caught_up,omitzero"`
}

// loadHistories gives each partition its stored history, once per attempt.
func (r *reader) loadHistories(ctx context.Context) error {
	if r.catalog == nil || r.historiesLoaded {
		return nil
	}
	ctx, cancel := r.starting(ctx)
	defer cancel()

	notes, err := mutablenotes.Of(r.catalog, lossNotes).All(ctx)
	if err != nil {
		return err
	}

	stored := map[int32]history{}
	for _, note := range notes {
		var n lossNote
		switch err := json.Unmarshal([]byte(note.Text), &n); {
		case n.Version > lossNoteVersion:
			return fmt.Errorf("%s in the checkpoint store has the version %d; upgrade Weir", note.Dir, n.Version)
		case err != nil:
			return fmt.Errorf("%s in the checkpoint store is damaged; remove it: %w", note.Dir, err)
		// r.Key is the configuration key that selects the destination, not the key of a record.
		case n.Destination == r.Key && n.Topic == r.sink.Topic:
			stored[n.Partition] = n.history
		}
	}

	for _, p := range r.partitions {
		p.savedHistory = stored[p.number]
		p.losses.restore(p.savedHistory, p.granted().isNew)
	}
	r.historiesLoaded = true
	return nil
}

// saveHistory stores a changed history. It must precede each write: once the write has moved the
// cursor past the missing records, a later attempt could learn of the loss only from this note.
func (p *partition) saveHistory(ctx context.Context) error {
	r := p.reader
	now := p.losses.historyAt(p.progress().cursor.Offset)
	if now == p.savedHistory || r.catalog == nil {
		return nil
	}
	ctx, cancel := r.starting(ctx)
	defer cancel()

	if err := p.storeHistory(ctx, now); err != nil {
		return fmt.Errorf("updating notes/losses in the checkpoint store: %w", err)
	}
	p.savedHistory = now
	return nil
}

// storeHistory replaces the note of the partition, or removes it if the history is empty.
func (p *partition) storeHistory(ctx context.Context, h history) error {
	r := p.reader
	notes := mutablenotes.Of(r.catalog, lossNotes)
	key := fmt.Sprintf("%s %s %d", r.Key, r.sink.Topic, p.number)
	if h == (history{}) {
		return notes.Remove(ctx, key)
	}

	text, err := json.Marshal(lossNote{lossNoteVersion, r.Key, r.sink.Topic, p.number, h})
	if err != nil {
		return err
	}
	return notes.Replace(ctx, key, string(text))
}
