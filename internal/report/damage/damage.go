// Package damage describes the known faults in a job's results: accepted losses, skipped or
// late records, and incomplete outputs.
//
// Each checkpoint and savepoint stores the job's [List], so an entry outlives restarts and changes
// of the coordinator. It keeps the job from being healthy until a repair has covered all its
// topics, or an administrator has acknowledged it.
//
// Package restore finds the damage that arises at the start of an attempt, and decides what a
// repair covers. Package lasting keeps the list during the attempt.
package damage

import (
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/record"
)

const (
	// MaxEntries limits a List. Beyond it, the two oldest entries become one that is Permanent.
	MaxEntries = 32
	// maxText limits Entry.Text, in bytes.
	maxText = 512
	// idLength is the number of hexadecimal digits in an ID.
	idLength = 8
)

// Acknowledgements is the kind of the notes in the checkpoint store that weir acknowledge writes.
// The key of a note is the ID of an entry. The notes stay, so a restored savepoint brings back no
// entry that was acknowledged.
const Acknowledgements = "acknowledged"

// Kind tells which repair can cover an entry.
type Kind string

// The kinds.
const (
	// Rows is for an upsert topic with missing or wrong rows, while the state is right. Only a
	// rebuild that compares the whole topic covers it.
	Rows Kind = "rows"
	// Input is for a state that has missed or repeated input. A repair covers it if the replay
	// starts before the damage, and finds all its input.
	Input Kind = "input"
	// Deletes is Input for a table whose compacted topic may have lost unread tombstones. The topic
	// still has all rows, so a reload needs no new snapshot.
	Deletes Kind = "deletes"
	// Late is for records that have come too late for an operator. A repair covers it as it does
	// Input, but its replay may drop the records again, which is new damage.
	Late Kind = "late"
	// Permanent is for damage that no repair covers, such as lost records of an append topic. The
	// exceptions are a skipped record and a new snapshot of a table that is later reloaded.
	Permanent Kind = "permanent"
)

// Entry is one incident. It is a stored format, and never has the contents of a record.
type Entry struct {
	ID   string    `json:"id"`
	Kind Kind      `json:"kind"`
	Time time.Time `json:"time"`
	// Text is a clause that says what has happened.
	Text string `json:"text"`
	// Source names the source whose input is affected. It is empty if there is no single one.
	// For the kind Late, it names the operator.
	Source string `json:"source,omitempty"`
	// Skipped is the record that --seek has skipped, or zero.
	Skipped record.Position `json:"skipped,omitzero"`
	// Snapshot is the first row of a table's new snapshot, or zero.
	Snapshot record.Position `json:"snapshot,omitzero"`
	// Late is zero for the other kinds.
	Late Lateness `json:"late,omitzero"`
	// Topics are the affected outputs that no repair has covered yet.
	Topics []string `json:"topics,omitempty"`
	// Rebuildable is true if a rebuild can be expected to cover the entry, so that the verdict
	// advises one. It is false if the input is gone.
	Rebuildable bool `json:"rebuildable,omitempty"`
	// Replayed are the Topics that the repair with the ID Repair covers if it corrects them fully.
	Repair   string   `json:"repair,omitempty"`
	Replayed []string `json:"replayed,omitempty"`
}

// List has the entries of a job, oldest first. Its methods never modify a list or an entry.
type List []Entry

// Add returns l with an incident that was found at the given time. It sets the ID and the time of
// the entry. The entry replaces an earlier one with the same text and topics, because neither an
// acknowledgement of that one nor a repair that has begun since covers the new incident. Late
// records join such an entry instead; see late.go.
func (l List) Add(e Entry, now time.Time) List {
	e.Text = clip.Middle(e.Text, maxText)
	if e.Kind == Late {
		return l.addLate(e, now)
	}
	return slices.DeleteFunc(slices.Clone(l), e.isLike).Merge(List{e.foundAt(now)})
}

// foundAt returns e with its time and its ID.
func (e Entry) foundAt(now time.Time) Entry {
	e.Time = now.UTC()
	e.ID = newID(e.Time.Format(time.RFC3339Nano), e.Text, e.Source)
	return e
}

// isLike reports whether two entries describe the same kind of incident in the same place.
func (e Entry) isLike(other Entry) bool {
	return e.Text == other.Text && slices.Equal(e.Topics, other.Topics)
}

// newID returns the ID for weir acknowledge of an incident that the parts identify.
func newID(parts ...string) string { return digest.Of(fmt.Append(nil, parts))[:idLength] }

// Has reports whether l has the entry with an ID.
func (l List) Has(id string) bool {
	return slices.ContainsFunc(l, func(e Entry) bool { return e.ID == id })
}

// Merge returns the entries of both lists. An entry that is in both has the topics of both.
func (l List) Merge(other List) List {
	all := slices.Clone(l)
	for _, e := range other {
		if i := slices.IndexFunc(all, func(was Entry) bool { return was.ID == e.ID }); i >= 0 {
			all[i].Topics = slices.Compact(slices.Sorted(slices.Values(slices.Concat(all[i].Topics, e.Topics))))
		} else {
			all = append(all, e)
		}
	}
	slices.SortStableFunc(all, func(a, b Entry) int { return a.Time.Compare(b.Time) })

	for len(all) > MaxEntries {
		// The new ID keeps the acknowledgement of one entry from applying to both.
		all[1] = Entry{
			ID: newID(all[0].ID, all[1].ID), Kind: Permanent, Time: all[0].Time,
			Text: fmt.Sprintf("there were earlier incidents, but a job keeps the details of only %d", MaxEntries-1),
		}
		all = all[1:]
	}
	return all
}

// Without returns l without the entry that has an ID.
func (l List) Without(id string) List {
	return slices.DeleteFunc(slices.Clone(l), func(e Entry) bool { return e.ID == id })
}

// WithTopics gives each entry the topics that remaining returns for it. An entry that thereby loses
// its last topic is removed.
func (l List) WithTopics(remaining func(Entry) []string) (rest List) {
	for _, e := range l {
		hadTopics := len(e.Topics) > 0
		e.Topics = remaining(e)
		if len(e.Topics) > 0 || !hadTopics {
			rest = append(rest, e)
		}
	}
	return rest
}

// BeginRepair notes in each entry the topics for which replays reports true. Entries that are added
// later, even during that repair, are not covered by it.
func (l List) BeginRepair(id string, replays func(e Entry, topic string) bool) List {
	all := slices.Clone(l)
	for i, e := range l {
		all[i].Repair, all[i].Replayed = "", nil
		for _, topic := range e.Topics {
			if (e.Kind != Permanent || e.Skipped.Topic != "" || e.Snapshot.Topic != "") && replays(e, topic) {
				all[i].Repair, all[i].Replayed = id, append(all[i].Replayed, topic)
			}
		}
	}
	return all
}

// EndRepair removes the topics that BeginRepair has noted for the repair, and for which corrected
// reports true.
func (l List) EndRepair(id string, corrected func(e Entry, topic string) bool) List {
	return l.WithTopics(func(e Entry) []string {
		return slices.DeleteFunc(slices.Clone(e.Topics), func(topic string) bool {
			return e.Repair == id && slices.Contains(e.Replayed, topic) && corrected(e, topic)
		})
	})
}
