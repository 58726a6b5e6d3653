package consumer

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/internal/report/seldom"
)

// fetcher reads the partitions that one broker leads, or serves as a read replica. Its goroutine
// owns the partitions that it holds.
type fetcher struct {
	consumer *Consumer
	// cluster is the Kafka cluster that the broker belongs to.
	cluster *kafka.Cluster
	// lost tells the manager of that cluster that a partition needs a new holder.
	lost chan<- struct{}
	addr string
	// wake ends the wait of a fetcher that had no partition to fetch.
	wake chan struct{}
	// hurry ends the delay between two fetches if a lookup waits for records of a table; see
	// table_ends.go.
	hurry chan struct{}
	// fails rate-limits the warnings about failed requests, and unread those about partitions that
	// the broker cannot read.
	fails  seldom.Log
	unread seldom.Log
	// decompressor belongs to the fetcher's goroutine. mu guards the list of held partitions.
	decompressor wire.Decompressor
	mu           struct {
		sync.Mutex
		held []*partition
	}
}

func newFetcher(c *Consumer, addr string) *fetcher {
	return &fetcher{
		consumer: c, cluster: c.cluster, addr: addr, wake: make(chan struct{}, 1), hurry: make(chan struct{}, 1),
		decompressor: wire.Decompressor{Limit: maxBatchBytes},
	}
}

func (f *fetcher) kick() { signal(f.wake) }

func (f *fetcher) give(p *partition) {
	p.flow.holder.Store(f)
	f.mu.Lock()
	f.mu.held = append(f.mu.held, p)
	f.mu.Unlock()
	f.kick()
}

func (f *fetcher) holding() []*partition {
	f.mu.Lock()
	defer f.mu.Unlock()
	return append([]*partition(nil), f.mu.held...)
}

// leave gives up partitions; the manager finds them a new holder.
func (f *fetcher) leave(left map[*partition]bool) {
	if len(left) == 0 {
		return
	}
	for p := range left {
		p.loseSight()
	}
	f.mu.Lock()
	var kept []*partition
	for _, p := range f.mu.held {
		if !left[p] {
			kept = append(kept, p)
		}
	}
	f.mu.held = kept
	f.mu.Unlock()
	f.giveUp()
}

// run fetches for the held partitions, one request after another, until ctx ends or an error ends
// the consumer.
func (f *fetcher) run(ctx context.Context) error {
	for ctx.Err() == nil {
		f.leaveDeposed()
		f.resume()
		parts, paused := f.wanted()
		if len(parts) == 0 {
			select {
			case <-f.wake:
			case <-ctx.Done():
			}
			continue
		}
		// After a leader change, prove holds a partition back until it is checked for log truncation.
		asked := len(parts)
		parts, err := f.prove(ctx, parts)
		if err != nil {
			return err
		}
		if len(parts) == 0 {
			continue
		}
		maxWait := f.consumer.maxWait(time.Now())
		// A partition that is left out of this fetch must not wait long for the next one.
		if paused || len(parts) < asked {
			maxWait = min(f.consumer.opts.MaxWait, f.consumer.opts.PausedWait)
		}
		for _, p := range parts {
			maxWait = p.wait.Wait(p.next, maxWait)
		}
		if err := f.fetch(ctx, parts, maxWait); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// resume carries out the rewinds that subtasks have requested (see pause.go). It then queues the
// data that had stayed compressed in partition.rest, if the lane has capacity again and the
// partition is not paused. A damaged batch is fetched again, which reports its error.
func (f *fetcher) resume() {
	for _, p := range f.holding() {
		p.applyRewind()
		if p.rest != nil && !p.lacksRoom() && !p.flow.stopped() {
			if err := p.resume(&f.decompressor); err != nil {
				p.undecodable++
			}
		}
	}
}

// leaveDeposed gives up the partitions that another broker leads now, and those that this broker
// has served as a follower for a whole lease; see readReplica.
func (f *fetcher) leaveDeposed() {
	left := map[*partition]bool{}
	for _, p := range f.holding() {
		if p.deposed.Load() || p.replica.expired() {
			left[p] = true
		}
	}
	f.leave(left)
}

// wanted returns the held partitions that are not paused and whose lane has capacity, and whether
// some were left out. The least recently served partitions come first. A broker fills its response
// in request order, so the first partition could otherwise fill a slow subtask's lane every time.
func (f *fetcher) wanted() (parts []*partition, paused bool) {
	held := f.holding()
	slices.SortStableFunc(held, func(a, b *partition) int { return a.served.Compare(b.served) })
	for _, p := range held {
		// The partition is fetched up to its bound, and no rewind is pending.
		if p.bound.excludes(p.next) && p.flow.rewind.Load() == nil {
			continue
		}
		// Backpressure, data of the last response that is not queued yet, or a pause by the
		// subtask.
		if p.lacksRoom() || p.rest != nil || p.flow.stopped() {
			p.notePause()
			paused = true
			continue
		}
		parts = append(parts, p)
	}
	if len(f.consumer.shared) > 0 {
		parts = inTurns(parts, f.consumer.shared)
	}
	return parts, paused
}

// inTurns keeps one entry for each partition that several sources read, so that the sources
// alternate. If a request names a partition twice, a broker responds only for the last offset, and
// the other source would take those records for its own next ones.
func inTurns(parts []*partition, shared map[string]bool) []*partition {
	turn := map[kafka.TopicPartition]*partition{}
	for _, p := range parts {
		if !shared[p.topic] {
			continue
		}
		tp := kafka.TopicPartition{Topic: p.topic, Partition: p.at.Partition}
		// The source that was requested least recently goes first. The lower index breaks a tie.
		if other := turn[tp]; other == nil || p.asked.Before(other.asked) ||
			p.asked.Equal(other.asked) && p.at.Source < other.at.Source {
			turn[tp] = p
		}
	}
	return slices.DeleteFunc(parts, func(p *partition) bool {
		return shared[p.topic] && turn[kafka.TopicPartition{Topic: p.topic, Partition: p.at.Partition}] != p
	})
}

// retryPause is the backoff after a retriable error.
const retryPause = 20 * time.Millisecond

// fetch makes one request and queues the records of the response. It gives up the partitions that
// must move to another broker, and then waits until the next request is due. It returns only errors
// that end the consumer.
func (f *fetcher) fetch(ctx context.Context, parts []*partition, maxWait time.Duration) error {
	sent := time.Now()
	noteDue(parts, new(sent.Add(maxWait)))
	resp, err := f.request(ctx, parts, maxWait)
	noteDue(parts, nil)
	if err != nil {
		return f.failed(ctx, parts, err)
	}
	if code := sarama.KError(resp.Code); code != sarama.ErrNoError {
		return f.failed(ctx, parts, &kafka.Error{Op: "fetch from broker " + f.addr, Code: code})
	}
	took := time.Since(sent)
	f.fails.Over(f.consumer.opts.Logger, "fetching again", "broker", f.addr)
	// Store the end offsets of all partitions before queuing records wakes a subtask. A subtask with
	// lookups then needs only one round (hold.go) for the whole response.
	for _, p := range parts {
		p.noteEnd(resp.Partition(f.bare(p), p.at.Partition))
	}
	left := map[*partition]bool{}
	pause, bytes := false, 0
	for _, p := range parts {
		got := resp.Partition(f.bare(p), p.at.Partition)
		if got != nil {
			bytes += len(got.Records)
		}
		if f.reroute(p, got) {
			left[p] = true
			continue
		}
		class, err := f.take(ctx, p, got)
		switch class {
		case kafka.OK:
			p.ends.note(got, sent)
			p.noteProgress(got, sent)
			p.noteReadable(got, sent, maxWait, took)
			f.adjustWait(p, got, took)
		case kafka.Retry:
			p.loseSight()
			pause = true
		case kafka.Refresh:
			left[p] = true
		default:
			return err
		}
	}
	f.fitLimits(parts)
	f.leave(left)
	if pause {
		return sleep.For(ctx, retryPause)
	}

	// After a small response, let records gather before the next fetch. Keep that delay short if a
	// partition may have records waiting already.
	linger := f.consumer.linger(bytes)
	if linger > 0 && slices.ContainsFunc(f.holding(), (*partition).mayLag) {
		linger = min(linger, f.consumer.opts.PausedWait)
	}
	return f.lingerFor(ctx, linger)
}

// batchSlack gives a raised limit a margin of one sixteenth, because the full batches of a producer
// differ in size.
const batchSlack = 16

// fitLimits raises the byte limit of the next fetch for all partitions of a topic that has returned
// a record batch larger than FetchBytes. A broker exceeds the limit only for the first partition of
// a response, so otherwise each such batch would need its own round trip. A partition keeps its
// limit if the batch is larger than its whole lane.
func (f *fetcher) fitLimits(parts []*partition) {
	largest := map[string]int{}
	for _, p := range parts {
		if p.largestBatch > int(f.consumer.opts.FetchBytes) {
			largest[p.topic] = max(largest[p.topic], p.largestBatch)
		}
		p.largestBatch = 0
	}

	for _, p := range parts {
		size := int64(largest[p.topic])
		if size <= p.lane.limit {
			p.maxBytes = max(p.maxBytes, int32(min(size+size/batchSlack, maxFetchBytes/2)))
		}
	}
}

// room returns the byte limit of one response: the free capacity of the lanes, but at least the
// largest limit of any one partition.
func room(parts []*partition) int32 {
	var sum, most int64
	counted := map[*Lane]bool{}
	for _, p := range parts {
		if !counted[p.lane] {
			counted[p.lane] = true
			sum += p.lane.limit - p.lane.bytes.Load()
		}
		most = max(most, int64(p.maxBytes))
	}
	return int32(min(max(sum, most), maxFetchBytes)) //nolint:gosec // bounded
}

// request sends one fetch request for parts, and waits for the response.
func (f *fetcher) request(ctx context.Context, parts []*partition, maxWait time.Duration) (*wire.FetchResponse, error) {
	req := &wire.FetchRequest{
		MaxWait: int32(maxWait / time.Millisecond), MaxBytes: room(parts), Rack: f.consumer.rack(parts),
	}
	now := time.Now()
	for _, p := range parts {
		p.asked = now
		req.Partitions = append(req.Partitions, wire.FetchPartition{
			Topic: f.bare(p), Partition: p.at.Partition, LeaderEpoch: p.leaderEpoch, Offset: p.next, MaxBytes: p.maxBytes,
		})
	}
	return kafka.CallConn(ctx, f.cluster, kafka.Fetch, f.addr,
		func(c *kafka.Conn) (*wire.FetchResponse, error) { return c.Fetch(req) })
}

// failed handles the error of a whole request. It gives the partitions up, so that the manager
// assigns them again. It returns an error only if a retry cannot help. An error at a follower
// usually is not final, because the leader may still serve the partition.
func (f *fetcher) failed(ctx context.Context, parts []*partition, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	f.consumer.errors.count(err)
	// A retry would get the same oversized response, and block the broker's other partitions.
	if large := (*wire.TooLargeError)(nil); errors.As(err, &large) {
		for _, p := range parts {
			if f.bare(p) == large.Topic && p.at.Partition == large.Partition {
				return p.unreadable(p.next, large)
			}
		}
	}
	err = f.cluster.Attribute(err)
	atLeader := func(p *partition) bool { return !p.replica.following }
	if kafka.Classify(kafka.FetchBatch, err) == kafka.Stop && slices.ContainsFunc(parts, atLeader) {
		return err
	}
	f.fails.Warn(f.consumer.opts.Logger, "fetch failed, looking for the leaders again", "error", err)
	left := map[*partition]bool{}
	for _, p := range parts {
		if p.replica.following {
			f.consumer.avoidFollower(p, err)
		}
		p.noteFailure(err)
		left[p] = true
	}
	f.leave(left)
	return nil
}

// undecodableTries is how many times an undecodable record batch is fetched, in case it was
// corrupted in transit.
const undecodableTries = 3

// take handles the response for one partition, and returns its error class. It queues the records.
// If the first record batch is damaged, it is fetched again a few times. If that batch is
// incomplete, the partition's byte limit is doubled.
func (f *fetcher) take(ctx context.Context, p *partition, got *wire.Fetched) (kafka.Class, error) {
	if got == nil { // the response was full before its turn came
		return kafka.OK, nil
	}
	if code := sarama.KError(got.Code); code != sarama.ErrNoError {
		tp := kafka.TopicPartition{Topic: p.topic, Partition: p.at.Partition}
		err := &kafka.Error{Op: "fetch " + tp.String(), Code: code}
		f.consumer.errors.count(err)
		p.noteFailure(err)
		if code == sarama.ErrOffsetOutOfRange {
			return f.consumer.gap(ctx, p)
		}
		if code == sarama.ErrUnknown {
			f.unread.Warn(f.consumer.opts.Logger,
				"a broker cannot read a partition, trying again; its own log says why", "broker", f.addr, "error", err)
		}
		return kafka.Classify(kafka.FetchBatch, err), err
	}
	// While p.first is set, a partition that starts at its earliest offset may still follow retention
	// to a later start. That ends once it returns records or is at its end. An empty response below
	// the end does not count, because the response may just have had no room for this partition.
	if len(got.Records) > 0 || got.HighWatermark <= p.next {
		p.first, p.hasRead = false, true
	}
	p.stats.highWatermark.Store(got.HighWatermark)
	p.stats.lastStable.Store(got.LastStable)
	moved, err := p.convert(got, &f.decompressor)
	if refused, ok := errors.AsType[refusedGapError](err); ok {
		return kafka.Stop, refused.error
	}
	p.noteResponse(got, moved)
	switch {
	case moved:
		p.maxBytes, p.undecodable, p.served = f.consumer.opts.FetchBytes, 0, time.Now()
	case err != nil:
		f.consumer.errors.add("damaged")
		if p.replica.following { // the leader's copy may be intact
			f.consumer.avoidFollower(p, err)
			return kafka.Refresh, nil
		}
		p.undecodable++
		if p.undecodable == undecodableTries || errors.Is(err, wire.ErrOld) {
			return kafka.Stop, p.unreadable(p.next, err)
		}
		return kafka.Retry, nil
	case len(got.Records) > 0:
		if p.maxBytes == maxFetchBytes {
			return kafka.Stop, p.unreadable(p.next, errTooLarge)
		}
		p.maxBytes = min(2*p.maxBytes, maxFetchBytes) // a record batch larger than what was asked for
	}
	return kafka.OK, nil
}
