package kafkastore

import (
	"context"
	"slices"
	"sync"

	"github.com/weirstream/weir/record"
)

// recordOverhead is an upper bound on the bytes of a record in a batch, apart from its key and value.
const recordOverhead = 16

// appender writes to one entry partition. A broker handles the requests of a connection one after
// the other, so concurrent appends would each wait for all earlier ones. The appender therefore
// combines the calls that arrive during a request into one next request.
type appender struct {
	log       topicLog
	partition int32
	// turn is a lock that a context can interrupt. It holds an element during a request.
	turn chan struct{}
	mu   struct {
		sync.Mutex
		waiting []*pendingAppend
	}
}

// pendingAppend is one call of append. offset and err are set before done is closed.
type pendingAppend struct {
	records []record.Record
	done    chan struct{}
	offset  int64
	err     error
}

func newAppender(log topicLog, partition int32) *appender {
	return &appender{log: log, partition: partition, turn: make(chan struct{}, 1)}
}

// append has the contract of topicLog.append. It sends each record at most once (rule 2).
//
// A call joins the queue and waits. If it gets the turn, it sends its own records and those of
// other waiting calls. Otherwise another call sends its records and completes it.
func (a *appender) append(ctx context.Context, records []record.Record) (int64, error) {
	own := &pendingAppend{records: records, done: make(chan struct{})}
	a.mu.Lock()
	a.mu.waiting = append(a.mu.waiting, own)
	a.mu.Unlock()

	select {
	case a.turn <- struct{}{}:
		if a.take(own) {
			a.send(ctx, a.batchWith(own))
		}
		<-a.turn
	case <-own.done:
	case <-ctx.Done():
		a.take(own)
		return 0, context.Cause(ctx)
	}
	return own.offset, own.err
}

// take removes a call from the queue. It reports false if another call has taken it.
func (a *appender) take(p *pendingAppend) bool {
	a.mu.Lock()
	defer a.mu.Unlock()

	i := slices.Index(a.mu.waiting, p)
	if i >= 0 {
		a.mu.waiting = slices.Delete(a.mu.waiting, i, i+1)
	}
	return i >= 0
}

// batchWith returns first and the oldest waiting calls, up to the size of a chunk.
func (a *appender) batchWith(first *pendingAppend) []*pendingAppend {
	a.mu.Lock()
	defer a.mu.Unlock()

	batch := []*pendingAppend{first}
	size := first.size()
	for _, p := range a.mu.waiting {
		size += p.size()
		if size > chunkSize {
			break
		}
		batch = append(batch, p)
	}
	a.mu.waiting = slices.Delete(a.mu.waiting, 0, len(batch)-1)
	return batch
}

func (p *pendingAppend) size() (size int) {
	for _, r := range p.records {
		size += len(r.Key) + len(r.Value) + recordOverhead
	}
	return size
}

// send writes a batch and completes its calls. ctx is that of the first one.
func (a *appender) send(ctx context.Context, batch []*pendingAppend) {
	var records []record.Record
	for _, p := range batch {
		records = append(records, p.records...)
	}

	offset, err := a.log.append(ctx, a.partition, records...)
	for i, p := range batch {
		p.offset, p.err = offset, err
		// The first call was cancelled. The others were not, so they get an error that can be
		// retried.
		if i > 0 && err != nil && ctx.Err() != nil {
			p.err = temporaryf("a shared request to partition %d was interrupted", a.partition)
		}
		offset += int64(len(p.records))
		close(p.done)
	}
}
