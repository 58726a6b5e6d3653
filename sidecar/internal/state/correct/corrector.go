package correct

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// StateName returns the name under which checkpoints have the entries of a topic.
func StateName(topic string) string { return "sink." + digest.Of([]byte(topic))[:12] + ".repair" }

// Options are what a Corrector is built from.
type Options struct {
	// Replays is true during the replay.
	Replays bool
	// CatchesUp is true while the job reads on after the replay, and the corrections wait.
	CatchesUp bool
	// Databases has, by the index of an output, the name of each topic whose tombstones delete rows
	// in a database. Those of a repair are guarded; see guard.go.
	Databases map[int]string
	// Silent has the indexes of the outputs to which the replay writes nothing, such as a topic that
	// already has the job's results for the replayed input.
	Silent  []int
	Outputs []Output
	// Horizons has, by the index of an output, the time from which a rebuild may change its rows.
	Horizons map[int]checkpoint.Horizon
	// Producers are the producer IDs of the job. A record from any other producer counts as foreign.
	Producers []int64
	// Wake wakes the subtask.
	Wake   func()
	Logger *slog.Logger
}

// Output is the part of an upsert topic that one subtask writes.
type Output struct {
	checkpoint.Correction
	// Index is that of the output in the plan.
	Index int
	// Partitions are those that the subtask writes.
	Partitions []int32
	// Use tells how the sinks write the topic. State stores the entries.
	Use   topology.TopicUse
	State task.State
	// Preview is nil unless a weir command runs the replay in its own process, apart from the job. It
	// gets each correction, and whether the topic has a row for its key.
	Preview func(topic string, r *record.Record, hasRow bool)
	// PartitionOf returns the partition to which the sink writes a key. known is false if the key
	// does not determine it.
	PartitionOf func(key []byte, partitions int) (partition int32, known bool)
}

// Corrector does one subtask's part of a repair, and implements task.Corrector. During the replay
// it stores the results instead of writing them. Afterward it compares them with the topics, and
// writes the rows that differ.
type Corrector struct {
	opts Options
	// topics is keyed by Output.Index.
	topics     map[int]*topic
	partitions []*partition
	// unread has the offsets that Read has yet to fetch, for each of partitions. The method Read
	// sends the records to the subtask through chunks; see reader.go.
	unread []spans
	chunks chan *chunk
	// out holds the corrections of the current call of Step.
	out record.Batch
	mu  struct {
		sync.Mutex
		// tallies has the progress by topic at each barrier, until TakeTallies fetches it.
		tallies map[record.CheckpointID]map[string]checkpoint.Tally
	}
}

// topic is an output under correction. It has two state tables: "entries" has an entry for each key,
// and "lists" has the undecided keys and the progress of each partition.
type topic struct {
	Output
	horizon        horizon
	entries, lists verb.Table
	// catchesUp is Options.CatchesUp. feedsDatabase is true for a topic in Options.Databases.
	catchesUp, feedsDatabase bool
	// partitions has nil for the partitions of other subtasks.
	partitions []*partition
	// recoder converts values that were written with another schema to the bytes that the sink would
	// write. Only the goroutine of Read uses it. It is nil if only bytes are compared.
	recoder *serde.Recoder
	// The other fields are scratch memory.
	row, encoded, hashed []byte
	keys                 []record.Record
}

// New restores a corrector from its states.
func New(o Options) (*Corrector, error) {
	o.Logger = cmp.Or(o.Logger, slog.Default())
	c := &Corrector{opts: o, topics: map[int]*topic{}, chunks: make(chan *chunk, queuedChunks)}
	c.mu.tallies = map[record.CheckpointID]map[string]checkpoint.Tally{}
	for _, output := range o.Outputs {
		if err := c.open(output); err != nil {
			return nil, inTopic(output.Topic, err)
		}
	}
	return c, nil
}

// open adds an output to c. It opens the output's state tables, restores the progress of each
// partition, and notes the offsets that Read has yet to fetch.
func (c *Corrector) open(o Output) (err error) {
	t := &topic{Output: o, horizon: horizon(c.opts.Horizons[o.Index]), partitions: make([]*partition, len(o.To))}
	t.catchesUp, t.feedsDatabase = c.opts.CatchesUp, c.opts.Databases[o.Index] != ""
	c.topics[o.Index] = t
	if t.recoder, err = o.Use.Values.NewRecoder(); err != nil {
		return err
	}
	if t.entries, err = o.State.Table(o.entriesTable()); err != nil {
		return err
	}
	if t.lists, err = o.State.Table("lists"); err != nil {
		return err
	}

	for _, number := range o.Partitions {
		p, err := openPartition(t, number)
		if err != nil {
			return err
		}
		// A replay may continue from a head start: the state of an earlier replay beside the running
		// job. The topic has grown since then, so the stored offsets to read are outdated.
		if c.opts.Replays {
			p.planReading()
		}
		// If step 5 is due and has not begun, this replaces p.spans, so it must precede their copy.
		p.beginRewrite()
		t.partitions[number] = p
		c.partitions = append(c.partitions, p)
		c.unread = append(c.unread, p.spans)
	}
	return nil
}

func inTopic(name string, err error) error {
	if err != nil {
		err = fmt.Errorf("correcting topic %s: %w", name, err)
	}
	return err
}

// States implements task.Corrector.
func (c *Corrector) States() map[string]task.State {
	states := map[string]task.State{}
	for _, t := range c.topics {
		states[StateName(t.Topic)] = t.State
	}
	return states
}

// Admit implements task.Corrector. It takes the results for an output, and returns those that the
// sink writes now.
//
// During the replay, the rows for a topic under correction are stored instead of written. A record
// without a key cannot be corrected later, so such a topic gets it at once. Any other output gets
// only the results from its time in Options.Horizons on. An output in Options.Silent gets nothing.
// While the job catches up, only the rows for a topic under correction are still stored. After that
// all results are written, and their keys need no correction any more.
func (c *Corrector) Admit(output int, records []record.Record) (appended []record.Record, err error) {
	t := c.topics[output]
	switch {
	case t == nil && c.opts.Replays:
		appended = withGuards(horizon(c.opts.Horizons[output]).later(records), c.opts.Databases[output])
	case t == nil:
		appended = records
	case c.opts.Replays || c.opts.CatchesUp:
		appended, err = withoutKeys(records), inTopic(t.Topic, t.each(records, (*partition).hold))
	default:
		return records, inTopic(t.Topic, t.each(records, (*partition).settle))
	}

	if c.opts.Replays && slices.Contains(c.opts.Silent, output) {
		return nil, err
	}
	return appended, err
}

func withoutKeys(records []record.Record) (keyless []record.Record) {
	for i := range records {
		if records[i].Key == nil {
			keyless = append(keyless, records[i])
		}
	}
	return keyless
}

// Step implements task.Corrector. It writes some corrections of a partition that is fully read, or
// else compares one chunk of the records that Read has fetched. It reports whether it found work.
func (c *Corrector) Step(write func(int, []record.Record) error) (bool, error) {
	if c.opts.Replays || c.opts.CatchesUp {
		return false, nil
	}

	for _, p := range c.partitions {
		if p.Unread == 0 && p.Pending > 0 { // all offsets are compared, and some keys are undecided
			c.out.Reset()
			if err := p.sweep(&c.out); err != nil {
				return false, inTopic(p.topic.Topic, err)
			}
			if p.topic.feedsDatabase {
				tombstonesFirst(c.out.Records)
			}
			return true, write(p.topic.Index, c.out.Records)
		}
	}

	select {
	case next := <-c.chunks:
		return true, inTopic(next.partition.topic.Topic, next.partition.compare(next))
	default:
		return false, nil
	}
}

// Refused implements task.Corrector. The topic has not taken the correction r, so r no longer
// counts as a changed or deleted row. A row of the second pass (rewrite.go) was never counted, so
// nothing is subtracted for it.
func (c *Corrector) Refused(output int, r *record.Record) {
	p := c.topics[output].partitions[r.Group]
	p.Refused++
	if p.Rewriting {
		return
	}
	if r.Value == nil {
		p.Deleted--
	} else {
		p.Changed--
	}
}

// Barrier implements task.Corrector. It writes the progress of each partition to the state, and
// keeps the totals of each topic for TakeTallies.
func (c *Corrector) Barrier(n record.CheckpointID) error {
	tallies := map[string]checkpoint.Tally{}
	for _, p := range c.partitions {
		if err := p.save(); err != nil {
			return inTopic(p.topic.Topic, err)
		}
		sum := tallies[p.topic.Topic]
		sum.Add(p.Tally)
		tallies[p.topic.Topic] = sum
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.tallies[n] = tallies
	return nil
}

// TakeTallies returns the progress of each topic at checkpoint n, once. Any goroutine may call it.
func (c *Corrector) TakeTallies(n record.CheckpointID) map[string]checkpoint.Tally {
	c.mu.Lock()
	defer c.mu.Unlock()
	tallies := c.mu.tallies[n]
	delete(c.mu.tallies, n)
	return tallies
}

// groupOf returns the partition to which the sink writes r, which is also the key group of its
// entry.
func (t *topic) groupOf(r *record.Record) record.KeyGroup {
	return r.Group % record.KeyGroup(len(t.partitions))
}

// each calls visit for the records that have a key, and prefetches their entries.
func (t *topic) each(records []record.Record, visit func(*partition, *record.Record) error) error {
	warmed := 0
	for i := range records {
		if i == warmed {
			warmed += t.entries.Warm(records[i:], t.groupOf)
		}

		if r := &records[i]; r.Key != nil {
			if err := visit(t.partitions[t.groupOf(r)], r); err != nil {
				return err
			}
		}
	}
	return nil
}

// rowOf returns r in the form in which an entry stores a row. The result is valid until the next
// call. A provisional tombstone becomes a plain one, because a correction is only one record: the
// second tombstone that would confirm a provisional one is never written.
func (t *topic) rowOf(r *record.Record) []byte {
	plain := deletion.Plain(*r, t.Topic)
	t.row = appendRow(t.row[:0], &plain)
	return t.row
}
