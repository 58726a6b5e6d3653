package appended

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/report/multiset"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// markerPoll is the time between two looks for the commit markers of the checkpoint.
const markerPoll = 200 * time.Millisecond

// Options describe a comparison.
type Options struct {
	Scope  *Scope
	Client *scan.Client
	// Stable has the spans that the topic had before the job's checkpoint was read.
	Stable []scan.Span
	// Dir is the directory for temporary files.
	Dir string
	// Previous is Result.Suspects of a comparison at an earlier checkpoint, or nil.
	Previous *multiset.Suspects
}

// Comparison compares one topic. ReadTopic adds the actual records, and a replay passes the expected
// ones to Expect. Finish follows both.
type Comparison struct {
	*Scope
	opts   Options
	topic  *scan.Topic
	sink   *topology.SinkNode
	result Result
	// ends has the offsets at which the records of the checkpoint end.
	ends []int64
	// spans are the offsets before them that are compared.
	spans     []scan.Span
	retention retention
	// isRekeyed is true if the format or the partitions of the keys have changed.
	isRekeyed bool

	// mu guards the following fields, and the buffers of contents, during the replay.
	mu       sync.Mutex
	contents *contents
	records  *multiset.Comparison
	// leavesOut is true if the period has a record whose time is too early for the comparison.
	leavesOut bool
}

// Result is the outcome of a comparison. The examples of Output have only their faults.
type Result struct {
	Output verification.Output
	// Examples has the records of each of Output.Examples.
	Examples []Example
	// Suspects has the results whose records may have come only after the checkpoint.
	Suspects *multiset.Suspects
}

// Example has the records of a difference. The one of an absent side is nil.
type Example struct{ Actual, Expected *scan.Record }

// Open returns a comparison for a scope without an obstacle. The caller closes it.
func Open(ctx context.Context, o Options) (c *Comparison, err error) {
	c = &Comparison{Scope: o.Scope, opts: o, sink: o.Scope.Graph.SinkOf(o.Scope.Topic)}
	c.result.Output = verification.Output{Kind: verification.Topic, Name: c.Topic, Appended: true}
	if c.topic, err = o.Client.Describe(ctx, c.Topic); err != nil {
		return nil, err
	}
	if c.contents, err = newContents(c.Scope); err != nil {
		return nil, err
	}

	c.ends, c.retention = c.written.Ends, readRetention(ctx, o.Client, c.Topic)
	c.isRekeyed = c.Last.Written.Topic(c.Topic).Rekeyed > 0
	c.isExact = c.isExact && !c.retention.hasAppendTimes
	c.timesVary = c.timesVary || c.retention.hasAppendTimes
	if c.timesVary && c.Floor() != record.NoTime {
		c.complete = max(c.complete, c.firstNeeded())
	}
	isFormer := func(t checkpoint.Topic) bool { return t.Topic == c.Topic && c.topic.ID.Replaces(t.ID) }
	if slices.ContainsFunc(c.Last.Outputs, isFormer) {
		c.from, c.ends = nil, nil
		c.result.Output.Notes = []string{"the topic was deleted and created again since the job's last checkpoint"}
	}
	if err := c.findSpans(ctx); err != nil {
		return nil, err
	}

	c.records = multiset.New(multiset.Options{
		Dir: o.Dir, ByKey: c.use.ByLastRows, IsCompacted: c.retention.isCompacted,
		ComparesTimes: c.comparesTimes(), Previous: o.Previous, Foreign: "another producer has written these records",
		Describe: func(actual, expected []byte) verification.Example {
			c.result.Examples = append(c.result.Examples, Example{recordOf(actual), recordOf(expected)})
			return verification.Example{}
		},
	})
	return c, nil
}

// comparesTimes reports whether a record after the checkpoint is taken for a result with its timestamp. A
// new record can have that timestamp too. So if the job has held no results back, which makes such a
// match rare, a comparison at a later checkpoint is tried first.
func (c *Comparison) comparesTimes() bool {
	hasTimes := !c.use.HasOwnTimes && !c.retention.hasAppendTimes
	return hasTimes && !c.isExact && !c.use.ByLastRows && (!c.isSettled() || c.opts.Previous != nil)
}

// Close removes the temporary files.
func (c *Comparison) Close() { c.records.Close() }

// findSpans sets c.spans, and notes what retention has deleted from them.
func (c *Comparison) findSpans(ctx context.Context) error {
	if err := c.awaitMarkers(ctx); err != nil {
		return err
	}
	recent, err := c.spansSince(ctx, c.period)
	if err != nil {
		return err
	}
	if err := c.noteEarlierRecords(ctx, recent); err != nil {
		return err
	}
	// An earlier result must meet its own record, or it would pass for that of an extra one.
	if c.timesVary {
		if recent, err = c.spansSince(ctx, c.Floor()); err != nil {
			return err
		}
	}

	trimmed := map[int32]scan.Span{}
	for p, log := range c.topic.Spans {
		from, end := offsetIn(c.from, int32(p)), min(offsetIn(c.ends, int32(p)), log.To)
		if log.From > from && end > from {
			trimmed[int32(p)] = log
		}
		if !c.use.ByLastRows { // the last record of a key can have any time
			from = max(from, recent[p].From)
		}
		c.spans = append(c.spans, scan.Span{From: max(from, log.From), To: end})
	}
	return c.retention.readFirstRecords(ctx, c.opts.Client, c.topic, trimmed)
}

// spansSince returns the spans of the topic from a time on, which may be record.NoTime.
func (c *Comparison) spansSince(ctx context.Context, at int64) ([]scan.Span, error) {
	if at == record.NoTime {
		return c.topic.Spans, nil
	}
	return c.opts.Client.Since(ctx, c.topic, time.UnixMilli(at))
}

// awaitMarkers waits a while until the records of the checkpoint are readable in all partitions.
func (c *Comparison) awaitMarkers(ctx context.Context) (err error) {
	for began := time.Now(); ; {
		var behind []kafka.TopicPartition
		for p, log := range c.topic.Spans {
			if log.To < offsetIn(c.ends, int32(p)) {
				behind = append(behind, kafka.TopicPartition{Topic: c.Topic, Partition: int32(p)})
			}
		}
		if len(behind) == 0 {
			return nil
		}
		if time.Since(began) >= scan.Patience {
			return c.checkUnblocked(ctx, behind)
		}
		if err := sleep.For(ctx, markerPoll); err != nil {
			return err
		}
		if c.topic, err = c.describeAgain(ctx); err != nil {
			return err
		}
	}
}

// checkUnblocked fails if an open transaction is why the records of the checkpoint are not readable in
// one of the partitions. Otherwise Kafka has lost them, and they count as missing.
func (c *Comparison) checkUnblocked(ctx context.Context, partitions []kafka.TopicPartition) error {
	ctx, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()
	ends, err := c.opts.Client.Cluster.ListOffsets(ctx, partitions, kafka.Latest, kafka.ReadUncommitted)
	if err != nil {
		return err
	}
	for _, p := range partitions {
		if ends[p] >= offsetIn(c.ends, p.Partition) {
			return fmt.Errorf("an open transaction in partition %d hides the job's records from readers; "+
				"verify again once it has ended", p.Partition)
		}
	}
	return nil
}

func (c *Comparison) describeAgain(ctx context.Context) (*scan.Topic, error) {
	now, err := c.opts.Client.Describe(ctx, c.Topic)
	if err == nil && now.ID.Replaces(c.topic.ID) {
		return nil, errors.New("the topic was deleted and created again during the comparison")
	}
	return now, err
}

// ReadTopic adds the records of the topic up to the checkpoint. It may run during the replay.
func (c *Comparison) ReadTopic(ctx context.Context) error {
	cursor := c.opts.Client.Cursor(c.topic, c.spans)
	err := c.addAll(ctx, cursor, func(r *scan.Record) multiset.Class { return c.classOf(r, c.Last.Written.Producers) })
	for p := range int32(len(c.spans)) {
		if err == nil && cursor.Gaps(p).Trimmed {
			err = errors.New("Kafka has deleted records of the topic while they were read" + sinceAdvice)
		}
	}
	return err
}

var errFound = errors.New("a record was found")

// noteEarlierRecords adds a shortfall if recent, the spans of the period, have a record before c.from.
func (c *Comparison) noteEarlierRecords(ctx context.Context, recent []scan.Span) error {
	spans := slices.Clone(recent)
	for p := range int32(len(spans)) {
		spans[p].To = min(spans[p].To, offsetIn(c.from, p))
	}
	err := c.opts.Client.Each(ctx, c.topic, spans, func(*scan.Record) error { return errFound })
	if errors.Is(err, errFound) {
		c.result.Output.Skip("%s%s", c.before, sinceAdvice)
		return nil
	}
	return err
}

// classOf returns the class of a record that the job's checkpoint covers. own has the job's producer IDs.
func (c *Comparison) classOf(r *scan.Record, own []int64) multiset.Class {
	at, isOwn := r.Timestamp.UnixMilli(), slices.Contains(own, r.ProducerID)
	switch {
	case at < c.since && !c.use.ByLastRows && isOwn && at >= c.complete:
		return multiset.Earlier
	case at < c.since && !c.use.ByLastRows:
		return multiset.UnsureEarlier
	// own lacks the oldest IDs, and those under which an earlier release has written only append topics.
	case at < c.provable && (isOwn || r.Attrs.IsTransactional()):
		return multiset.Spare
	case !isOwn:
		return multiset.Foreign
	}
	return multiset.Present
}

// addAll adds the records of a cursor.
func (c *Comparison) addAll(ctx context.Context, cursor *scan.Cursor, classOf func(*scan.Record) multiset.Class) error {
	const chunkRecords = 256
	var records []record.Record
	for !cursor.Done() {
		fetched, err := cursor.Next(ctx)
		if err != nil {
			return err
		}
		for chunk := range slices.Chunk(fetched, chunkRecords) {
			records = appendRecords(records[:0], chunk)
			if err := c.contents.recode(ctx, records); err != nil {
				return fmt.Errorf("reading the schemas of the records: %w", err)
			}

			c.mu.Lock()
			for i := 0; i < len(records) && err == nil; i++ {
				class := classOf(chunk[i])
				c.leavesOut = c.leavesOut || isEarlier(class) && records[i].Timestamp >= c.period
				err = c.add(ctx, class, &records[i])
			}
			c.mu.Unlock()
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func isEarlier(class multiset.Class) bool {
	return class == multiset.Earlier || class == multiset.UnsureEarlier
}

func appendRecords(records []record.Record, fetched []*scan.Record) []record.Record {
	for _, r := range fetched {
		next := record.Record{Key: r.Key, Value: r.Value, Partition: r.Partition, Timestamp: r.Timestamp.UnixMilli()}
		for _, h := range r.Headers {
			next.Headers = append(next.Headers, record.Header{Key: []byte(h.Key), Value: h.Value})
		}
		records = append(records, next)
	}
	return records
}

func (c *Comparison) add(ctx context.Context, class multiset.Class, r *record.Record) error {
	if class == ignored || isEarlier(class) && !c.timesVary || class == multiset.Optional && c.isExact {
		return nil
	}
	content, sample, err := c.contents.of(ctx, r)
	switch {
	case err != nil:
		return err
	case !c.use.ByLastRows:
		c.records.AddAt(class, content, sample, r.Timestamp)
	case r.Value == nil:
		c.records.AddRow(class, c.keyOf(class, r), nil, sample)
	default:
		c.records.AddRow(class, c.keyOf(class, r), content, sample)
	}
	return c.records.Err()
}

// keyOf returns the key whose row a record replaces. The records of two partitions have no order, so
// a foreign one in another partition than the job's is a row of its own.
func (c *Comparison) keyOf(class multiset.Class, r *record.Record) []byte {
	if class != multiset.Foreign {
		return r.Key
	}
	if own, known := c.sink.PartitionOf(r.Key, len(c.written.Ends)); known && own != r.Partition {
		return fmt.Appendf(nil, "\x00%d %s", r.Partition, r.Key)
	}
	return r.Key
}

// Expect adds results of the replay. sources are those of its plan. Several subtasks may call it at once.
func (c *Comparison) Expect(ctx context.Context, sources []topology.Source, records []record.Record) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	source, skipped := int32(-1), []int64(nil)
	for i := range records {
		r := &records[i]
		if r.Source != source && len(c.skipped) > 0 {
			source, skipped = r.Source, nil
			if source >= 0 {
				skipped = c.skippedIn(&sources[source])
			}
		}

		isSkipped := skipped != nil && r.Offset < offsetIn(skipped, r.Partition)
		if err := c.add(ctx, c.classOfResult(r, isSkipped), r); err != nil {
			return fmt.Errorf("comparing topic %s: %w", c.Topic, err)
		}
	}
	return nil
}

// classOfResult returns the class of a result of the replay. isSkipped is true if the query has skipped
// its input record.
func (c *Comparison) classOfResult(r *record.Record, isSkipped bool) multiset.Class {
	isInRange := c.use.ByLastRows || r.Timestamp >= c.since && !isSkipped
	switch {
	case isInRange && c.mayBeDeleted(r):
		return multiset.Expirable
	case isInRange:
		return multiset.Required
	case !c.timesVary && r.Timestamp < c.since:
		return ignored
	case c.timesVary && (isSkipped || r.Timestamp < c.complete || c.retention.isCompacted || c.mayBeDeleted(r)):
		return multiset.UnsureOptional
	}
	return multiset.Optional
}

// mayBeDeleted reports whether retention may have deleted a result from the topic.
func (c *Comparison) mayBeDeleted(r *record.Record) bool {
	switch {
	case len(c.retention.deleted) == 0:
		return false
	case c.use.HasOwnTimes:
		return true
	}
	// Records with random keys, and those from before a change of the keys, may be in any partition.
	p, known := c.sink.PartitionOf(r.Key, len(c.written.Ends))
	if !known || c.isRekeyed || c.use.Volatile.Key {
		return r.Timestamp <= c.retention.deletedInAny
	}
	latest, isTrimmed := c.retention.deleted[p]
	return isTrimmed && r.Timestamp <= latest
}

// Finish returns the differences. own has the producer IDs of the job at a checkpoint after the replay.
func (c *Comparison) Finish(ctx context.Context, own []int64) (*Result, error) {
	if err := c.readTail(ctx, own); err != nil {
		return nil, err
	}
	o := &c.result.Output
	open, err := c.records.Report(ctx, o)
	if err != nil {
		return nil, err
	}

	o.Unchecked = append(o.Unchecked, c.shortfalls...)
	if c.leavesOut && len(c.shortfalls) == 0 {
		o.Skip("some records have times before %s, and the job may have skipped input of those times%s",
			textOf(c.since), sinceAdvice)
	}
	if open.Expired > 0 {
		o.Skip("Kafka has deleted the first records of the topic, so %d results were not found%s", open.Expired, sinceAdvice)
	}
	if open.Unsure > 0 {
		o.Skip("%d records may be extra or missing, or may belong to equal ones from before the compared period, "+
			"which cannot be checked; another --since may tell", open.Unsure)
	}
	c.result.Suspects = open.Suspects
	c.addDoubts(o)
	c.addNotes(o)
	return &c.result, nil
}

// readTail adds the records after the checkpoint. Those that were stable before it was read are not
// from a later one, unless a commit had reached only some partitions. So they count if they are
// foreign. A later record of the job may be a result that was on its way at the checkpoint.
func (c *Comparison) readTail(ctx context.Context, own []int64) error {
	now, err := c.describeAgain(ctx)
	if err != nil {
		return err
	}

	stable, later := slices.Clone(now.Spans), slices.Clone(now.Spans)
	for p := range int32(len(stable)) {
		stable[p] = scan.Span{From: max(stable[p].From, offsetIn(c.ends, p))}
		later[p].From = stable[p].From
		if int(p) < len(c.opts.Stable) {
			stable[p].To = c.opts.Stable[p].To
		}
	}
	isForeign := func(r *scan.Record) bool { return !slices.Contains(own, r.ProducerID) }

	cursor := c.opts.Client.Cursor(now, stable)
	cursor.Known = own
	err = c.addAll(ctx, cursor, func(r *scan.Record) multiset.Class {
		if !isForeign(r) {
			return ignored
		}
		return c.classOf(r, own)
	})
	if err != nil || c.isExact {
		return err
	}
	return c.addAll(ctx, c.opts.Client.Cursor(now, later), func(r *scan.Record) multiset.Class {
		if isForeign(r) {
			return ignored
		}
		return multiset.Later
	})
}

// ignored stands for the class of a record that is not added.
const ignored multiset.Class = math.MaxUint8

// addDoubts adds the causes of differences that belong to appended records.
func (c *Comparison) addDoubts(o *verification.Output) {
	if step := c.use.Unordered; step != "" {
		o.Doubt("the results of " + topology.ScriptNames(c.Graph).Subject(step) +
			" depend on the order of arrival or on checkpoints, so a replay may give others")
	}
	if c.written.Rewound {
		o.Doubt("a rollback or a seek has made the job write results again", verification.Repeated, verification.Extra)
	}
	if c.retention.isCompacted && !c.use.ByLastRows {
		o.Doubt("the topic is compacted, which removes all but the last record of each key", verification.Missing)
	}
	if c.Last.Written.Lateness.Late > 0 && topology.UseOf(c.Graph, c.Topic).Timing != "" {
		o.Doubt("the job has found records late, and after a quiet period a replay may count those")
	}
	if c.use.ByLastRows && c.isRekeyed {
		o.Doubt("keys have moved between the partitions of the topic, so their last records are unknown")
	}
	goesByTime := c.since != record.NoTime || c.provable != record.NoTime || len(c.retention.deleted) > 0
	if goesByTime && c.retention.hasAppendTimes {
		o.Doubt("the topic has message.timestamp.type=LogAppendTime, so its first compared records are uncertain")
	}
}

// addNotes says what the comparison has left out on purpose.
func (c *Comparison) addNotes(o *verification.Output) {
	if c.use.ByLastRows {
		o.Notes = append(o.Notes, "the records are the updates of a total, so the last one of each key is compared")
	}
	parts := slices.Clone(c.use.Volatile.Fields)
	if c.use.Volatile.Key {
		parts = append(parts, "the key")
	}
	if c.use.Volatile.Headers {
		parts = append(parts, "the headers")
	}
	if len(parts) > 0 {
		o.Notes = append(o.Notes, "left out, because they come from the clock or from random values: "+
			strings.Join(parts, ", "))
	}
}
