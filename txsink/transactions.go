package txsink

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/barrier"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
)

// A job has a few transactional IDs, called slots, and uses them in turn, so that one checkpoint
// can commit while the next is written. This file opens, commits and aborts the transaction of a
// slot. doc.go explains the witness and the ledger.

// TransactionOptions are what the transactions of a job are made from.
type TransactionOptions struct {
	// Job is the key of the witness, and the prefix of the transactional ids: Job-0, Job-1, …
	Job     string
	Slots   int
	Outputs []Output
	// TopicIDs holds the IDs of the outputs and the ledger at the start of the attempt. A commit
	// fails with *RecreatedError if one has changed. Topics that are not listed are not checked.
	TopicIDs map[string]record.TopicID
	// Ledger is the topic of the witness. Group, if not empty, is the consumer group to which the
	// job commits its offsets, so that ordinary Kafka tools can show them.
	Ledger, Group string
	// GroupHistory helps to detect that another application uses Group, whose offsets the job must
	// not overwrite (group_ownership.go). It may be nil.
	GroupHistory GroupHistory
	// AcceptLoss has the values of LostResultsError.Loss for which Recover only logs a *LostResultsError.
	AcceptLoss []string
	// Lost, unless it is nil, is called by Recover with the topic of each such error.
	Lost func(topic string)
	// Timeout is the producer's transaction.timeout.ms, after which the broker aborts a transaction.
	Timeout        time.Duration
	RequestTimeout time.Duration
	// LastOffsets combines the results of Writer.LastOffsets for all writers and lanes. It is nil
	// in a process that only recovers.
	LastOffsets func(record.Identity) []LastOffset
	// Took, if not nil, is told how long each step of a commit took. Any goroutine calls it.
	Took func(Step, time.Duration)
	// Tried, if not nil, is called with each error that is retried.
	Tried  func(error)
	Logger *slog.Logger
}

// Step is a part of a commit.
type Step string

// The steps.
const (
	// StepOffsets puts the offsets into the consumer group.
	StepOffsets Step = "offsets"
	// StepWitness writes the witness, and waits until every partition has a leader.
	StepWitness Step = "witness"
	// StepEndTxn commits the transaction.
	StepEndTxn Step = "end_txn"
	// StepMarkers waits until the markers are in all partitions.
	StepMarkers Step = "markers"
)

// Transactions opens, commits and recovers the transactions of one job. It alone sends the job's
// requests to Kafka's transaction coordinators. The coordinator of an attempt calls it. Calls for
// the same slot must not run concurrently.
type Transactions struct {
	cluster *kafka.Cluster
	opts    TransactionOptions
	slots   []slot
	// strays are orphaned transactional IDs, left by a run with more slots. No new checkpoint uses
	// them.
	strays []*slot
	group  *kafka.Coordinator
	// ownership is what is known about whether the group belongs to the job.
	ownership groupOwnership
	// asNobody is true if offset commits carry an empty member ID. It is set once the brokers have
	// refused the usual ID, sentinelMember (offsets.go), although the group has no members.
	asNobody atomic.Bool
	// hidden rate-limits the warning that offsets could not be committed to the group.
	hidden seldom.Log
	// mayNotAsk rate-limits the warning about a missing Read ACL on an output.
	mayNotAsk seldom.Log
	// partitions are all that belong to a transaction: the outputs' and the ledger.
	partitions []kafka.TopicPartition
	// proved has the transactions that Recover found committed. It is nil until then.
	proved map[record.Identity]bool
}

// slot is one transactional id.
type slot struct {
	id          string
	coordinator *kafka.Coordinator
	// last is the newest identity that Kafka has assigned. fresh is true until a transaction is
	// opened with it.
	last  record.Identity
	fresh bool
	// contested is the identity that the last conditional InitProducerId named. It is reset to zero
	// if the response has the next epoch or a new producer ID, as expected. Otherwise that request
	// may have fenced another instance; see TookBack.
	contested record.Identity
	// opened says that a transaction was opened under the id by this attempt; it may have ended since.
	opened bool
	// repairs is true if the open transaction writes a missing marker (writeMarker). It must not be
	// aborted.
	repairs bool
	// witness is the ledger offset of the last transaction's witness, -1 where none was written.
	witness int64
}

// NewTransactions returns the Transactions of a job. Call Recover before opening a transaction.
func NewTransactions(cluster *kafka.Cluster, o TransactionOptions) *Transactions {
	if o.RequestTimeout == 0 {
		o.RequestTimeout = DefaultRequestTimeout
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	t := &Transactions{cluster: cluster, opts: o, group: cluster.GroupCoordinator(o.Group)}
	for i := range o.Slots {
		id := fmt.Sprintf("%s-%d", o.Job, i)
		if planted.Is(planted.IgnoreFencing) {
			id += fmt.Sprintf("-%d", time.Now().UnixNano())
		}
		t.slots = append(t.slots, t.newSlot(id))
	}
	for _, out := range o.Outputs {
		t.partitions = append(t.partitions, out.partitions()...)
	}
	t.partitions = append(t.partitions, kafka.TopicPartition{Topic: o.Ledger})
	return t
}

func (t *Transactions) newSlot(id string) slot {
	return slot{id: id, coordinator: t.cluster.TransactionCoordinator(id), witness: -1}
}

// all returns the slots and the strays.
func (t *Transactions) all() []*slot {
	all := slices.Clone(t.strays)
	for i := range t.slots {
		all = append(all, &t.slots[i])
	}
	return all
}

// took reports the duration of step s since began, and returns the current time.
func (t *Transactions) took(s Step, began time.Time) time.Time {
	now := time.Now()
	if t.opts.Took != nil {
		t.opts.Took(s, now.Sub(began))
	}
	return now
}

func (t *Transactions) tried(err error) {
	if t.opts.Tried != nil {
		t.opts.Tried(err)
	}
}

// triedInTime notes the outcome of a request, unless that is CONCURRENT_TRANSACTIONS, which is
// normal while the previous transaction completes.
func (t *Transactions) triedInTime(err error) {
	if !errors.Is(err, sarama.ErrConcurrentTransactions) {
		t.tried(err)
	}
}

// noIdentity is what a new producer sends in InitProducerId. Kafka then assigns a new identity,
// whichever producer holds the transactional ID.
//
//nolint:gochecknoglobals // a constant that the language cannot write
var noIdentity = record.Identity{ProducerID: -1, Epoch: -1}

// initialise obtains the next identity of a slot with InitProducerId. If from is noIdentity, the
// request fences any current producer. Otherwise the request is conditional: it fails with
// ErrFenced if from is no longer the slot's identity. initialise returns once the markers of the
// last transaction are written. Until then Kafka responds with CONCURRENT_TRANSACTIONS (51).
func (t *Transactions) initialise(ctx context.Context, s *slot, from record.Identity) error {
	req := &sarama.InitProducerIDRequest{
		Version: 4, TransactionalID: &s.id, TransactionTimeout: t.opts.Timeout, ProducerID: from.ProducerID,
		ProducerEpoch: from.Epoch,
	}
	if from != noIdentity {
		s.contested = from
	}
	op := "get the next identity of " + s.id
	err := s.coordinator.Do(ctx, kafka.InitProducerID, op, t.triedInTime, func(b *sarama.Broker) (sarama.KError, error) {
		resp, err := b.InitProducerID(req)
		if err != nil {
			return 0, err
		}
		// sarama lowers req.Version for an old broker, which may have joined after CheckAPIs ran. Such
		// a request omits from, so it would give a fenced instance a new epoch.
		if req.Version < conditionalInit().Version {
			return 0, conditionalInit().Unmet()
		}
		if resp.Err == sarama.ErrNoError {
			s.last = record.Identity{TransactionalID: s.id, ProducerID: resp.ProducerID, Epoch: resp.ProducerEpoch}
			s.fresh = true
			if resp.ProducerID != from.ProducerID || resp.ProducerEpoch == from.Epoch+1 {
				s.contested = record.Identity{}
			}
		}
		return resp.Err, nil
	})
	return fenced(kafka.InitProducerID, err)
}

// fenced wraps err in ErrFenced if it means that the producer is fenced.
func fenced(r kafka.Request, err error) error {
	if err != nil && kafka.Classify(r, err) == kafka.Fenced {
		return fmt.Errorf("%w: %w", ErrFenced, err)
	}
	return err
}

// Open begins the next transaction of a slot: every output partition and the ledger belong to it
// when it returns. It fails with ErrFenced where somebody else has taken the slot over.
func (t *Transactions) Open(ctx context.Context, i int) (record.Identity, error) {
	s := &t.slots[i]
	if !s.fresh {
		if err := t.initialise(ctx, s, s.last); err != nil {
			return record.Identity{}, err
		}
	}
	s.fresh, s.witness, s.opened = false, -1, true
	if err := t.addPartitions(ctx, s, t.partitions); err != nil {
		return record.Identity{}, err
	}
	return s.last, nil
}

// addPartitions adds partitions to the slot's transaction, which opens it. It uses a single
// request, because concurrent requests cause thousands of CONCURRENT_TRANSACTIONS (51) responses.
func (t *Transactions) addPartitions(ctx context.Context, s *slot, parts []kafka.TopicPartition) error {
	req := &sarama.AddPartitionsToTxnRequest{
		Version: 3, TransactionalID: s.id, ProducerID: s.last.ProducerID, ProducerEpoch: s.last.Epoch,
		TopicPartitions: map[string][]int32{},
	}
	for _, p := range parts {
		req.TopicPartitions[p.Topic] = append(req.TopicPartitions[p.Topic], p.Partition)
	}
	var answer refusal
	err := s.coordinator.Do(ctx, kafka.AddPartitionsToTxn, "open a transaction of "+s.id, t.tried,
		func(b *sarama.Broker) (sarama.KError, error) {
			resp, err := b.AddPartitionsToTxn(req)
			if err != nil {
				return 0, err
			}
			answer = refusalIn(resp.Errors)
			return answer.code, nil
		})
	return fenced(kafka.AddPartitionsToTxn, answer.named(err))
}

// refusal is the most informative error code among the partitions of one response, with a topic
// that had it.
type refusal struct {
	code  sarama.KError
	topic string
}

// refusalIn prefers any other error to OPERATION_NOT_ATTEMPTED (55), which only means that another
// partition of the request failed.
func refusalIn(errs map[string][]*sarama.PartitionError) (r refusal) {
	for topic, parts := range errs {
		for _, p := range parts {
			if p.Err != sarama.ErrNoError && (r.code == sarama.ErrNoError || r.code == sarama.ErrOperationNotAttempted) {
				r = refusal{code: p.Err, topic: topic}
			}
		}
	}
	return r
}

// named adds the topic's name to TOPIC_AUTHORIZATION_FAILED. Other errors concern the transaction
// or the brokers.
func (r refusal) named(err error) error {
	if errors.Is(err, sarama.ErrTopicAuthorizationFailed) {
		return fmt.Errorf("topic %s: %w", r.topic, err)
	}
	return err
}

// Commit writes the witness into the transaction of p and commits it. All writes of the transaction
// must already be acknowledged. ErrUndecided means that only the ledger can show the outcome.
func (t *Transactions) Commit(ctx context.Context, p barrier.Permit, w Witness) error {
	s := t.slotOf(p.Identity())
	if s == nil || s.last != p.Identity() {
		return fmt.Errorf("checkpoint %d: %v is not an open transaction of this attempt", p.Checkpoint(), p.Identity())
	}
	w.Job, w.Checkpoint, w.Identity = t.opts.Job, p.Checkpoint(), p.Identity()
	began := time.Now()
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() (err error) {
		s.witness, err = t.writeWitness(gctx, w)
		return fenced(kafka.ProduceBatch, err)
	})
	g.Go(func() error { return t.awaitLeaders(gctx) })
	if err := g.Wait(); err != nil {
		return err
	}
	began = t.took(StepWitness, began)
	failpoint.Pass(failpoint.WitnessWritten)
	err := t.end(ctx, s, p.Identity(), true)
	t.took(StepEndTxn, began)
	failpoint.Pass(failpoint.TransactionCommitted)
	return err
}

func (t *Transactions) slotOf(id record.Identity) *slot {
	for _, s := range t.all() {
		if s.id == id.TransactionalID {
			return s
		}
	}
	return nil
}

// end retries EndTxn until it gets a definite response. Only success proves the outcome of the
// transaction. The errors of the class kafka.Witness leave it in doubt, and become ErrUndecided.
func (t *Transactions) end(ctx context.Context, s *slot, id record.Identity, commit bool) error {
	req := &sarama.EndTxnRequest{
		Version: 3, TransactionalID: id.TransactionalID, ProducerID: id.ProducerID, ProducerEpoch: id.Epoch,
		TransactionResult: commit,
	}
	op := "commit the transaction of " + id.String()
	if !commit {
		op = "abort the transaction of " + id.String()
	}
	err := s.coordinator.Do(ctx, kafka.EndTxn, op, t.tried, func(b *sarama.Broker) (sarama.KError, error) {
		resp, err := b.EndTxn(req)
		if err != nil {
			return 0, err
		}
		return resp.Err, nil
	})
	if err != nil && kafka.Classify(kafka.EndTxn, err) == kafka.Witness {
		if planted.Is(planted.InvalidStateIsSuccess) {
			return nil
		}
		return fmt.Errorf("%w: %w", ErrUndecided, err)
	}
	return err
}

// Abort aborts the open transaction of a slot. Kafka responds before it has written the markers,
// and AwaitEnd waits for those.
func (t *Transactions) Abort(ctx context.Context, i int) error {
	s := &t.slots[i]
	return t.end(ctx, s, s.last, false)
}

// AbortOpen aborts the open transactions of all slots, as far as Kafka responds before ctx ends. It
// must not run concurrently with other methods. A transaction that is already committed or aborted
// is unaffected, and the ErrUndecided that its abort may return is ignored. An unfinished repair
// stays open, because its abort would also abort the hanging records.
func (t *Transactions) AbortOpen(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	for i := range t.slots {
		if s := &t.slots[i]; s.opened && !s.repairs {
			g.Go(func() error {
				if err := t.end(ctx, s, s.last, false); !errors.Is(err, ErrUndecided) {
					return err
				}
				return nil
			})
		}
	}
	return g.Wait()
}

// awaitLeaders waits until every partition has a leader: a broker of version 4.3 writes no marker
// for one that has none.
func (t *Transactions) awaitLeaders(ctx context.Context) error {
	err := kafka.Repeat(ctx, "wait for leaders before a commit", func() error {
		if err := t.cluster.Look(ctx, t.topics()...); err != nil {
			return err
		}
		for _, p := range t.partitions {
			if _, _, err := t.cluster.Leader(p.Topic, p.Partition); err != nil {
				return err
			}
		}
		return nil
	}, func(err error) bool {
		t.tried(err)
		return !kafka.Permanent(err)
	})
	if err != nil {
		return err
	}
	return t.sameTopics(ctx)
}

// SameTopics checks that no topic was recreated since the attempt began, for a job without
// transactions. It returns a *RecreatedError, or the error of the metadata request.
func (t *Transactions) SameTopics(ctx context.Context) error {
	if err := t.cluster.Look(ctx, slices.Collect(maps.Keys(t.opts.TopicIDs))...); err != nil {
		return err
	}
	return t.sameTopics(ctx)
}

// sameTopics compares the topic IDs with those at the start of the attempt. Records that a deleted
// topic acknowledged must not count as written.
func (t *Transactions) sameTopics(ctx context.Context) error {
	for name, old := range t.opts.TopicIDs {
		topic, err := t.cluster.Topic(ctx, name)
		if err != nil {
			return err
		}
		if id := record.TopicID(topic.ID); id.Replaces(old) {
			return &RecreatedError{Topic: name, Old: old, New: id}
		}
	}
	return nil
}

func (t *Transactions) topics() []string {
	topics := []string{t.opts.Ledger}
	for _, o := range t.opts.Outputs {
		topics = append(topics, o.Topic)
	}
	return topics
}
