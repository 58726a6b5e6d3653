package correct

import (
	"encoding/binary"
	"encoding/json"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/notation"
	"github.com/weirstream/weir/record"
)

// pageBytes is the size from which a page of undecided keys takes no further key; see partition.
const pageBytes = 4 << 10

const progressKey = "progress"

// pageKey returns the key under which the state table "lists" has a page of undecided keys.
func pageKey(index int64) []byte { return binary.AppendVarint([]byte{'#'}, index) }

// partition is the correction of one partition. A state table cannot be scanned in order, so the
// keys that await a decision are also listed in pages, which form a stack.
type partition struct {
	topic *topic
	// group is the number of the partition, which is also the key group of its state.
	group record.KeyGroup
	progress
	// page is the top of the stack. It is stored when it is full, and at a barrier.
	page []byte
}

// progress tells how far the correction of a partition has come. It is stored as JSON.
type progress struct {
	checkpoint.Tally
	spans
	// Pages is the number of stored pages in the stack.
	Pages int64 `json:"pages"`
	// Trimmed is true if retention has deleted records. If a key has no record in the partition, that
	// then no longer proves that it had no row; see decide and wasAbsent.
	Trimmed bool `json:"trimmed"`
	// Uncleaned is an offset that the log cleaner had not reached at the last fetch, or 0. No
	// record from there on was removed by compaction.
	Uncleaned int64 `json:"uncleaned,omitempty"`
	// Rewriting is true in the second pass; see rewrite.go.
	Rewriting bool `json:"rewriting,omitempty"`
	// Notations lists the ways in which the replay has encoded its keys; see package notation. It is
	// filled only if the readers of the topic decode the keys, and so may take two encodings for one
	// key. hasOtherNotation uses it.
	Notations notation.Set `json:"notations,omitempty"`
}

// openPartition restores the progress of a partition. Without stored progress, all is unread.
func openPartition(t *topic, number int32) (*partition, error) {
	p := &partition{topic: t, group: record.KeyGroup(number)}
	stored, found, err := t.lists.Get(p.group, []byte(progressKey))
	if err != nil {
		return nil, err
	}
	if found {
		err = json.Unmarshal(stored, &p.progress)
		return p, err
	}

	p.planReading()
	return p, nil
}

// planReading marks both ranges of offsets as unread: the one since the savepoint, from
// Correction.From to Correction.To, and the one before it.
func (p *partition) planReading() {
	to := p.topic.To[p.group]
	from := min(p.topic.From[p.group], to)
	p.Since, p.Before = scan.Span{From: from, To: to}, scan.Span{To: from}
	p.countUnread()
}

func (p *partition) countUnread() { p.Unread = p.length() }

// save completes the state for a checkpoint.
func (p *partition) save() error {
	if err := p.storePage(); err != nil {
		return err
	}
	text, _ := json.Marshal(&p.progress) // these types always marshal
	return p.topic.lists.Put(p.group, []byte(progressKey), text)
}

// list adds a key to the stack.
func (p *partition) list(key []byte) error {
	p.Pending++
	p.page = sized.AppendOptional(p.page, key)
	if len(p.page) < pageBytes {
		return nil
	}
	return p.storePage()
}

func (p *partition) storePage() error {
	if len(p.page) == 0 {
		return nil
	}
	err := p.topic.lists.Put(p.group, pageKey(p.Pages), p.page)
	p.Pages++
	p.page = p.page[:0]
	return err
}

// loadPage makes sure that p.page has keys, by taking the top stored page off the stack if
// necessary.
func (p *partition) loadPage() error {
	if len(p.page) > 0 {
		return nil
	}

	p.Pages--
	stored, _, err := p.topic.lists.Get(p.group, pageKey(p.Pages))
	p.page = append(p.page, stored...)
	if err == nil && len(stored) == 0 {
		return errCorrupt
	}
	return err
}

// get returns the entry of a key, which has no flags if there is none. It is valid until the next get or put.
func (p *partition) get(key []byte) (entry, error) {
	stored, found, err := p.topic.entries.Get(p.group, key)
	if err != nil || !found {
		return entry{}, err
	}
	return decodeEntry(stored)
}

func (p *partition) put(key []byte, e *entry) error {
	t := p.topic
	t.encoded = e.append(t.encoded[:0])
	return t.entries.Put(p.group, key, t.encoded)
}

// hold stores a result as the row that its key should have.
func (p *partition) hold(r *record.Record) error {
	if p.topic.Use.DecodesKeys && r.Value != nil {
		p.Notations.Add(r.Key)
	}

	was, err := p.get(r.Key)
	if err == nil && was.flags == 0 {
		err = p.list(r.Key)
	}
	if err != nil {
		return err
	}

	t := p.topic
	if t.catchesUp {
		// A provisional tombstone keeps its header, because the job goes on to write what must follow it.
		t.row = appendRow(t.row[:0], r)
		return p.put(r.Key, &entry{flags: replayed | recent, want: t.row})
	}

	e := entry{flags: replayed | was.flags&wasStored, want: t.rowOf(r)}
	if was.flags == 0 && r.Value == nil {
		e.flags |= wasStored
	}
	return p.put(r.Key, &e)
}

// settle notes that the job has written a new result for a key after the replay. That row is right,
// so the key needs no correction.
func (p *partition) settle(r *record.Record) error {
	if p.Finished() {
		return nil
	}
	return p.put(r.Key, &entry{flags: live})
}
