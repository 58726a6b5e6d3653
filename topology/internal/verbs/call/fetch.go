package call

import (
	"context"
	"errors"
	"time"

	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// The verb lookup can ask a database for each record. That needs the same batching, retries and
// checkpoints as a call of a service, so this file puts a database in the place of the service.

// Store answers keys, as a database does. The subtasks of an instance share it. Each of its errors
// is an outage, and no record is ever blamed for one.
type Store interface {
	// Fetch returns the answers for keys, in their order. It may answer only the first few keys, but
	// at least one. keys has no duplicates, and no answer is empty.
	Fetch(ctx context.Context, keys [][]byte) ([][]byte, error)
	// Probe returns the error that Fetch would return for any key.
	Probe(ctx context.Context) error
	// Close releases the resources that are not in use. The store stays usable.
	Close()
	// String names the store in messages.
	String() string
}

// Enricher turns records into keys, and answers into results. It belongs to one subtask.
type Enricher interface {
	// Key returns the key of r, which is not nil and is valid until the next call. It may change the
	// value of r. on_error applies to its error.
	Key(r *record.Record) ([]byte, error)
	// Known returns the answer for key if the Store need not be asked, and otherwise nil.
	Known(key []byte, now time.Time) []byte
	// Learn offers a fetched answer for caching. The parameter asked is a time before the fetch
	// began. The age of a cached answer counts from then, so a slow fetch cannot make it look fresh.
	Learn(key, answer []byte, asked time.Time)
	// Emit appends the results of r to dst, with their values in b. Its error ends the attempt.
	Emit(dst []record.Record, b *record.Batch, r *record.Record, answer []byte) ([]record.Record, error)
}

// FetchLimits bound the load on a Store.
type FetchLimits struct {
	// Batch limits the records of one fetch. Fetches limits the concurrent fetches of an instance.
	Batch, Fetches int
	Timeout        time.Duration
	Retry          MissRetry
}

// Fetcher builds operators that enrich records from a Store.
type Fetcher struct {
	settings settings
	store    Store
	retry    MissRetry
}

// NewFetcher returns the part of an operator that its subtasks share.
func NewFetcher(store Store, limits FetchLimits) *Fetcher {
	// With one lane, all records of a subtask keep their order.
	s := settings{batch: limits.Batch, lanes: 1}
	s.throttle = service.NewThrottle(limits.Timeout, limits.Fetches, limits.Batch)
	s.input.Shape.Format = format.Raw
	return &Fetcher{settings: s, store: store, retry: limits.Retry}
}

// New returns the operator of one subtask.
func (f *Fetcher) New(ctx *verb.Context, e Enricher) (_ verb.Async, err error) {
	o := &fetching{enricher: e}
	// The job has waited for the rows already, so the replay of weir verify would wait in vain.
	if ctx.Verified == nil {
		o.missRetry = f.retry
	}
	o.Each = ctx.Each(verb.Func(o.arrive))
	// The lanes are not keyed, so each entry of a request has exactly one event.
	if o.dispatcher, err = newLanes(ctx, &f.settings, o, false); err != nil {
		return nil, err
	}

	o.client = &storeClient{Store: f.store, stats: &o.stats, index: map[string]int{}}
	o.peer = f.store.String()
	return o, nil
}

// maxTurnBytes is the size of the results after which Process and Poll finish no further record.
const maxTurnBytes = 8 << 20

// fetching is the operator of a Fetcher. It reuses two fields of the dispatcher: item.value holds
// the record's key for the Store, and entry.state holds the answer if Enricher.Known has one.
type fetching struct {
	*dispatcher
	*step.Each
	enricher  Enricher
	missRetry MissRetry
	// asked is a time before the current fetch began; see Enricher.Learn.
	asked time.Time

	// The remaining fields describe the current turn, which is one call of Process or Poll. memory
	// is the batch that holds the values of the results.
	now         time.Time
	memory      *record.Batch
	results     []record.Record
	resultBytes int
	// stopped is true once a record of the reply has stayed in the backlog. The later ones stay too.
	stopped bool
}

func (o *fetching) beginTurn(b *record.Batch) {
	o.now, o.memory = o.ctx.Now(), b
	o.resultBytes, o.stopped = 0, false
}

// endTurn replaces the records of b by the results of the turn.
func (o *fetching) endTurn(b *record.Batch) { b.Records, o.results = o.results, b.Records[:0] }

// Process implements verb.Operator. A record with a known answer passes at once, unless others wait.
func (o *fetching) Process(b *record.Batch) error {
	o.beginTurn(b)
	defer o.endTurn(b)
	return o.Each.Process(b)
}

// arrive emits the results of r at once if its answer is known, no earlier record waits, and the
// turn has room for more results. Otherwise it adds r to the backlog. keep is always false, because
// the results are collected in o.results.
func (o *fetching) arrive(_ *record.Batch, r *record.Record) (keep bool, err error) {
	key, err := o.enricher.Key(r)
	if err != nil {
		return false, err
	}

	if o.Waiting() == 0 && o.resultBytes < maxTurnBytes {
		if answer := o.enricher.Known(key, o.now); answer != nil {
			// Drop Weir's internal headers, which a record also loses if it goes through the backlog.
			r.Headers = record.PublicHeaders(r.Headers)
			// An error of Emit must end the attempt. Without Fatal, Each would apply on_error to it.
			return false, step.Fatal(o.emit(r, answer))
		}
	}

	r.Group = o.ctx.Group(r) // enqueue finds the lane by the key group
	o.enqueue(r, key, o.watermark.Time)
	return false, nil
}

func (o *fetching) emit(r *record.Record, answer []byte) (err error) {
	first := len(o.results)
	o.results, err = o.enricher.Emit(o.results, o.memory, r, answer)
	for i := first; i < len(o.results); i++ {
		o.resultBytes += len(o.results[i].Value) + eventOverhead
	}
	return err
}

// Advance implements verb.Timed.
func (o *fetching) Advance(w record.Watermark, _ *record.Batch) (verb.Progress, error) {
	o.watermark = w
	return verb.Progress{Watermark: o.holdBack(w)}, nil
}

// Poll implements verb.Async.
func (o *fetching) Poll(b *record.Batch) (worked bool, err error) {
	o.beginTurn(b)
	defer o.endTurn(b)
	return o.poll()
}

// open finishes the records with known answers at the head of the backlog. Once the request has an
// entry, later records must not overtake it, so they keep their known answers in their entries. The
// same holds once the results of the turn have reached maxTurnBytes.
func (o *fetching) open(e *entry) error {
	o.asked = o.now
	e.state = o.enricher.Known(e.first.value, o.now)
	if e.state == nil || len(o.all[0].request.entries) > 0 || o.resultBytes >= maxTurnBytes {
		return nil
	}

	e.first.done = true
	return o.emit(&e.first.record, e.state)
}

// apply emits the results of a record with its fetched or known answer. If the Store has answered
// only the first keys, or the results have reached maxTurnBytes, this record and all later ones
// stay in the backlog, which keeps their order.
func (o *fetching) apply(e *entry, outcome *service.Outcome) error {
	answer := e.state
	if outcome.State != nil {
		answer = outcome.State
		o.enricher.Learn(e.first.value, answer, o.asked)
		o.retryMiss(e.first, answer)
	}

	o.stopped = o.stopped || answer == nil || o.resultBytes >= maxTurnBytes
	if o.stopped {
		return nil
	}

	e.first.done = true
	return o.emit(&e.first.record, answer)
}

// storeClient is the transport to a Store. The state of an outcome is the fetched answer, or nil.
type storeClient struct {
	Store
	stats *service.Stats
	// index has the position of each key in the current fetch.
	index map[string]int
}

// Partial implements transport. Only a service can stop partway through the events of one entry.
func (*storeClient) Partial() bool { return false }

// Probe implements transport.
func (c *storeClient) Probe(ctx context.Context, _ string) error {
	return c.count(0, 0, c.Store.Probe(ctx))
}

// Do implements transport. It asks once for each key without a known answer.
func (c *storeClient) Do(ctx context.Context, call *service.Call, reply *service.Reply) error {
	defer clear(c.index)

	var keys [][]byte
	for _, e := range call.Entries {
		key := e.Events[0].Value // the only event of the entry; its value is the key for the Store
		if _, listed := c.index[string(key)]; !listed && e.State == nil {
			c.index[string(key)] = len(keys)
			keys = append(keys, key)
		}
	}

	clear(reply.Outcomes)
	reply.Outcomes = append(reply.Outcomes[:0], make([]service.Outcome, len(call.Entries))...)
	if keys == nil {
		return nil
	}

	begin := time.Now()
	answers, err := c.Fetch(ctx, keys)
	for i, e := range call.Entries {
		if n, listed := c.index[string(e.Events[0].Value)]; listed && n < len(answers) {
			reply.Outcomes[i].State = answers[n]
		}
	}
	return c.count(len(keys), time.Since(begin), err)
}

// count adds a fetch to the statistics, and returns its error as an outage.
func (c *storeClient) count(keys int, took time.Duration, err error) error {
	if err == nil {
		c.stats.Called(keys, took, nil)
		return nil
	}

	failure := &service.Error{Kind: service.NotNow, TimedOut: errors.Is(err, context.DeadlineExceeded), Cause: err}
	if ofAPI, ok := errors.AsType[*service.Error](err); ok && ofAPI.Kind != service.Failed {
		failure = ofAPI
	}
	c.stats.Called(keys, took, failure)
	return failure
}
