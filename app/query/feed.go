package query

import (
	"context"
	"fmt"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sql/lower"
)

// unknownShare stands for the fraction that has been read of an input whose size is unknown.
const unknownShare = -1

// reader delivers the records of a source. It has an inbox for each partition, which is a queue of
// records for the job; see inbox.go.
type reader interface {
	// inboxes returns the same inbox for each partition at every call.
	inboxes() []*inbox
	// fill queues a bounded number of records in the hungry inboxes, which are those whose next batch
	// may still grow. It does not wait for new records.
	fill(ctx context.Context, now time.Time) error
	// place describes where a record comes from, for a message.
	place(partition int32, offset int64) string
	// share returns the fraction of the initial content that has been read, or unknownShare. The
	// initial content is what the source had at the start of the query.
	share() float64
	close()
}

// feedSource is a source of the job.
type feedSource struct {
	lower.Source
	reader
	partitions []*inbox
	// initial has the end of each partition at the start of the query.
	initial []int64
}

// feed is the task.Source of a query. Its sources are in the order of the plan.
//
// The job runs in rounds, in which it takes records from the inboxes. Unless the feed is live, a
// round has one chunk of each inbox, and waits until all those chunks are whole, which means that
// each is full or is the last of its inbox. The order of the records then depends on the content of
// the inputs alone, and not on their speed.
//
// A query has two phases, and the parameter loading is true in the first. In that phase it reads
// only the tables of lookups (lower.Source.Loaded), up to the end that they had at the start. In
// the second phase it reads all sources.
type feed struct {
	sources []feedSource
	// now is the clock of the job. It moves only if live is true, so that files give the same
	// changes in every run.
	now time.Time
	// live is true if the query shows its changes while it waits for further records: those of a
	// stream, of a generated table, or of a topic without an end offset. It is false with
	// Options.Final. endless is true if an input never ends, as such a topic.
	live, endless bool
	// records and batches count what the job has polled.
	records, batches int64
}

func (f *feed) add(source lower.Source, r reader) {
	s := feedSource{Source: source, reader: r, partitions: r.inboxes()}
	for _, box := range s.partitions {
		s.initial = append(s.initial, box.end)
	}
	f.sources = append(f.sources, s)
}

func (f *feed) close() {
	for _, s := range f.sources {
		s.close()
	}
}

// beginRound fills the inboxes of the sources that the phase reads, and offers them to the job.
// ready is true if the round can run: the feed is live, or no chunk can still grow. moved is true
// if a reader has advanced.
func (f *feed) beginRound(ctx context.Context, loading bool) (ready, moved bool, _ error) {
	ready = true
	if f.live {
		f.now = time.Now()
	}
	for _, s := range f.sources {
		if loading && !s.Loaded {
			continue
		}
		before := s.fetched()
		if err := s.fill(ctx, f.now); err != nil {
			return false, false, err
		}
		moved = moved || s.fetched() != before
		for _, box := range s.partitions {
			box.offered, ready = true, ready && (f.live || !box.hungry())
		}
	}
	return ready, moved, nil
}

// fetched returns the sum of the offsets that the reader has reached.
func (s feedSource) fetched() (sum int64) {
	for _, box := range s.partitions {
		sum += box.next
	}
	return sum
}

// awaited returns the channel that signals new rows for the first stream that the phase reads and
// whose chunk is not whole yet. It returns nil if there is no such stream.
func (f *feed) awaited(loading bool) <-chan struct{} {
	for _, s := range f.sources {
		for _, box := range s.partitions {
			if box.arrived != nil && box.hungry() && (s.Loaded || !loading) {
				return box.arrived
			}
		}
	}
	return nil
}

// done reports whether the phase is over. A partition is done once it has ended and the job has
// taken all its records. While loading, it is also done if it belongs to no lookup table, or if the
// job has taken its initial content.
func (f *feed) done(loading bool) bool {
	for _, s := range f.sources {
		for p, box := range s.partitions {
			if !(box.ended && box.drained() || loading && (!s.Loaded || box.polled >= s.initial[p])) {
				return false
			}
		}
	}
	return true
}

// progress describes how much has been read, and reports whether initial content is left.
func (f *feed) progress() (text string, behind bool) {
	least := 1.0
	for _, s := range f.sources {
		least = min(least, s.share())
	}
	text = "records read: " + humanize.Comma(f.records)
	if least >= 0 && least < 1 {
		text += fmt.Sprintf(" (%d%%)", int(100*least))
	}
	return text, least < 1
}

func (f *feed) inbox(at record.SourcePartition) *inbox {
	return f.sources[at.Source].partitions[at.Partition]
}

// Poll implements task.Source. Each inbox gives one chunk per round, or any number if the feed is
// live.
func (f *feed) Poll() *record.Batch {
	for i, s := range f.sources {
		for p, box := range s.partitions {
			if (box.offered || f.live) && !box.drained() && !box.paused {
				return f.take(box, record.SourcePartition{Source: int32(i), Partition: int32(p)})
			}
		}
	}
	return nil
}

// take removes the next chunk from an inbox, and returns it as a batch of the given partition.
func (f *feed) take(box *inbox, at record.SourcePartition) *record.Batch {
	n := box.chunk()
	b := &record.Batch{At: at, Next: box.next, Records: make([]record.Record, 0, n)}
	b.KeepAll(box.queue[:n])
	if n < len(box.queue) {
		b.Next = box.queue[n].Offset
	}
	box.drop(n)
	for i := range b.Records {
		r := &b.Records[i]
		r.Source, r.Partition, r.Group = at.Source, at.Partition, record.NoGroup
	}
	box.offered, box.polled, f.records, f.batches = false, b.Next, f.records+int64(n), f.batches+1
	return b
}

// Release implements task.Source.
func (*feed) Release(b *record.Batch) { b.Reset() }

// Position implements task.Source.
func (f *feed) Position(at record.SourcePartition) record.Position {
	name := f.sources[at.Source].Name
	return record.Position{Source: name, Topic: name, Partition: at.Partition, Offset: f.inbox(at).polled}
}

// CaughtUp implements task.ClockedSource.
func (f *feed) CaughtUp(at record.SourcePartition) time.Time {
	switch box := f.inbox(at); {
	case !box.drained():
		return time.Time{}
	case box.ended:
		return f.now
	default:
		return box.atEnd
	}
}

// Seen returns the time that counts towards the idleness of a partition, as consumer.Lane.Seen
// does. For an input that has ended, all time counts, because no record can be waiting.
func (f *feed) Seen(at record.SourcePartition) time.Duration {
	if box := f.inbox(at); !box.ended {
		return box.sight.Seen()
	}
	return f.now.Sub(time.Unix(0, 0))
}

// End implements task.ClockedSource. The end of an inbox that has ended is never beyond what its
// reader has fetched, because no further record will come.
func (f *feed) End(at record.SourcePartition) (offset int64, known bool) {
	box := f.inbox(at)
	if box.ended {
		return min(box.next, box.end), true
	}
	return box.end, true
}

// Pause implements task.ClockedSource.
func (f *feed) Pause(at record.SourcePartition, paused bool) { f.inbox(at).paused = paused }

// pollInterval is the time between two looks at quiet inputs.
const pollInterval = 50 * time.Millisecond

// pause waits for pollInterval, or for a signal on arrived.
func pause(ctx context.Context, arrived <-chan struct{}) {
	select {
	case <-ctx.Done():
	case <-arrived:
	case <-time.After(pollInterval):
	}
}
