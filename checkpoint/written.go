package checkpoint

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/allowance"
	"github.com/weirstream/weir/internal/formats/inherited"
	"github.com/weirstream/weir/internal/formats/tablestart"
	"github.com/weirstream/weir/record"
)

// A repair compares the results of a replay with the rows in the output topics. For that it must
// know which records of a topic belong to which checkpoint, and how the pipeline of that time
// encoded their keys. So each manifest of a job with transactions records those facts. doc.go
// explains the terms.

// Written relates a checkpoint to the records in the job's output topics. A repair needs it.
//
// A manifest stores the fields with the tag json:"-" in state handles of their own, because a
// binary that does not know them would refuse them as JSON members; see packed.
type Written struct {
	// Revision is that of the pipeline.
	Revision string `json:"revision"`
	// Producers are the latest producer IDs of the job's transactions, oldest first.
	Producers []int64 `json:"producers,omitempty"`
	// SharedTables are the tables that a temporal join shares with another stream. The join has its
	// own watermark for such a table, which no checkpoint stores. A cut is therefore not exact for
	// that join: after a repair, it may append a record twice, or with an outdated version of a
	// row.
	SharedTables []string `json:"shared_tables,omitempty"`
	// LostTopics names the sources that have read a topic which no longer exists.
	LostTopics []string `json:"lost_topics,omitempty"`
	// EventTimes has an entry for each source with event time.
	EventTimes map[string]EventTime `json:"event_times,omitempty"`
	Topics     []WrittenTopic       `json:"topics,omitempty"`
	// Former are the topics that an edit has removed from the pipeline while results were waiting
	// for them. They still get those results, and so belong to the transaction.
	Former []Topic `json:"former,omitempty"`
	// Lateness counts the late input records, without those of replays. A savepoint does not store
	// it.
	Lateness Lateness `json:"-"`
	// Inherited is true if an upsert topic may have rows that the job's state does not explain: it
	// had records before the job's first transaction in it, or an edit has dropped state. A
	// savepoint does not store it.
	Inherited bool `json:"-"`
	// InheritedBy names those topics, and the ones that a restored savepoint has left so. If it is
	// nil, Inherited and Manifest.Savepoint each count for all topics. A savepoint does not store it.
	InheritedBy *inherited.Marks `json:"-"`
	// Settled names the newest settled checkpoint. Read it with Manifest.LastSettled. A savepoint
	// does not store it.
	Settled Settled `json:"-"`
	// SettledTopics lists the upsert topics that reflect more input than that checkpoint has read.
	// Read it with Manifest.LastSettledFor. A savepoint does not store it.
	SettledTopics []SettledTopics `json:"-"`
	// History has the earlier edits and repairs, and may be nil. A savepoint does not store it.
	History *History `json:"-"`
	// Late is nil unless a rebuild has counted late records. A savepoint does not store it.
	Late *allowance.Allowance `json:"-"`
	// TableStarts has the tables that were reloaded. A savepoint does not store it.
	TableStarts tablestart.Set `json:"-"`
	// Appended has an entry for each topic in Topics that is no upsert topic. A savepoint stores it
	// as a member of its own.
	Appended []Appended `json:"-"`
}

// EventTime tells how a source computes its watermark.
type EventTime struct {
	// From is a digest of the expression that gives the event time.
	From        string `json:"from"`
	DelayMillis int64  `json:"delay_ms"`
}

// WrittenTopic describes the topic of a sink.
type WrittenTopic struct {
	Topic string `json:"topic"`
	// Ends has an offset for each written partition of an upsert topic. The results of this
	// checkpoint and of earlier ones lie before that offset. Those of later checkpoints lie at or
	// after it.
	Ends []int64 `json:"ends,omitempty"`
	// Keys is a digest of the encoding and the partitioning of the keys. Rekeyed counts its changes.
	Keys    string `json:"keys"`
	Rekeyed int    `json:"rekeyed,omitempty"`
	// Waits is true if results can wait in state. Timing is a digest of the windows and watermarks that
	// decide when they are written, or empty.
	Waits  bool   `json:"waits,omitempty"`
	Timing string `json:"timing,omitempty"`
}

// Topic returns the description of a topic, or the zero value. w may be nil.
func (w *Written) Topic(name string) WrittenTopic {
	if w == nil {
		return WrittenTopic{}
	}
	if i := slices.IndexFunc(w.Topics, func(t WrittenTopic) bool { return t.Topic == name }); i >= 0 {
		return w.Topics[i]
	}
	return WrittenTopic{}
}

// HasEnds reports whether the job has an upsert topic. w may be nil.
func (w *Written) HasEnds() bool {
	return w != nil && slices.ContainsFunc(w.Topics, func(t WrittenTopic) bool { return len(t.Ends) > 0 })
}

// The binary from before an upgrade must be able to read the last manifest, or it could not carry
// out a rollback request. But it refuses an unknown version, and a new JSON member would need a new
// version. So a manifest stores its appendix as its last state handle, which has a reserved
// operator name and no key groups.
const (
	writtenOperator = "weir.written"
	writtenBackend  = "memory"
	writtenFormat   = 1
)

// appendix has the parts of a manifest that are not among its JSON members.
type appendix struct {
	*Written
	// Ahead has each record.Clock.Ahead that is set, by the index of its position.
	Ahead map[int]int64 `json:"ahead,omitempty"`
}

// isAhead reports whether p has Clock.Ahead. That is an event time which is too far ahead of the
// Kafka timestamps or of the wall clock to have raised the watermark yet.
func isAhead(p record.Position) bool { return p.Clock.Ahead != 0 }

// cutAhead returns a copy of positions without the field Clock.Ahead, which the stored form of a
// position lacks. It also returns the removed values, by the index of their position.
func cutAhead(positions []record.Position) ([]record.Position, map[int]int64) {
	plain, ahead := slices.Clone(positions), map[int]int64{}
	for i, p := range positions {
		if isAhead(p) {
			ahead[i], plain[i].Clock.Ahead = p.Clock.Ahead, 0
		}
	}
	return plain, ahead
}

// packed returns m in the form that is stored. Written and Clock.Ahead move into further state
// handles, in this order: one for Written.Inherited (inherited.go), one for each other newer field
// of Written (supplements.go), and the appendix. Those of lasting.go precede them all. m itself is
// unchanged.
func (m *Manifest) packed() *Manifest {
	positions, ahead := cutAhead(m.Positions)
	stored := *m
	stored.States = m.appendLasting(slices.Clip(m.States))
	if m.Written == nil && len(ahead) == 0 {
		return &stored
	}

	text, _ := json.Marshal(appendix{m.Written, ahead}) // these types always marshal
	stored.Positions = positions
	stored.States = appendInherited(stored.States, m.Written)
	stored.States = m.appendSupplements(stored.States)
	stored.States = append(stored.States, record.StateHandle{
		Operator: writtenOperator, Backend: writtenBackend, Format: writtenFormat, Inline: text,
	})
	return &stored
}

// unpack reverses packed.
func (m *Manifest) unpack() error {
	last := len(m.States) - 1
	if last < 0 || m.States[last].Operator != writtenOperator {
		return nil
	}

	h := m.States[last]
	if h.Format != writtenFormat {
		return fmt.Errorf("format %d of the output offsets: %w", h.Format, ErrVersion)
	}
	m.States = m.States[:last]

	var a appendix
	if err := strict(h.Inline, &a); err != nil {
		return err
	}
	m.Written = a.Written
	for i, time := range a.Ahead {
		if i < 0 || i >= len(m.Positions) {
			return fmt.Errorf("it has an event time for position %d, which does not exist", i)
		}
		m.Positions[i].Clock.Ahead = time
	}
	if err := m.unpackInherited(); err != nil {
		return err
	}
	return m.unpackSupplements()
}
