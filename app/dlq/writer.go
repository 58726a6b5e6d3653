package dlq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
)

const (
	// transactionTimeout is how long the open transaction of a killed run blocks read_committed
	// consumers of the target topic, unless another run starts.
	transactionTimeout = 30 * time.Second
	// abortTimeout limits the attempt to abort a transaction after an error.
	abortTimeout = 5 * time.Second
)

// ErrFenced is the cause of the error of a run that the brokers have fenced.
var ErrFenced = errors.New("another weir dlq redrive of this job has started, or the transaction has timed out")

// writer commits records together with their entry in the progress topic.
type writer struct {
	client     *kgo.Client
	connection kafka.Options
	// topic is the progress topic, whose name is also the transactional ID.
	topic string
	done  *progress
	// close closes client, and may be called more than once.
	close func()
	// unanswered keeps the error of a produce request without a response, for error messages.
	unanswered *unanswered
}

// openWriter fences other runs, and then brings r.done up to date. limits has the maximum size of a
// record batch, in bytes, for each target topic.
func (r *run) openWriter(ctx context.Context, limits map[string]int) (*writer, error) {
	t, err := r.progressTopic(ctx)
	if err != nil {
		return nil, err
	}
	hook := new(unanswered)
	client, err := kgo.NewClient(append(kafka.Franz(r.Client.Options), kgo.WithHooks(hook),
		kgo.TransactionalID(t.Name), kgo.TransactionTimeout(transactionTimeout),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.ProducerBatchMaxBytesFn(func(topic string) int32 {
			return int32(cmp.Or(limits[topic], defaultMessageBytes)) //nolint:gosec // at most 64 MiB
		}))...)
	if err != nil {
		return nil, err
	}
	w := &writer{
		client: client, connection: r.Client.Options, topic: t.Name, done: r.done, close: sync.OnceFunc(client.Close),
		unanswered: hook,
	}
	if err := w.takeOver(ctx, r.Client, t); err != nil {
		w.close()
		return nil, err
	}
	return w, nil
}

// takeOver fences other runs and reads the entries that they have committed. It reads up to the
// high watermark, not only to the last stable offset. The commit marker of another run's last
// transaction may not have arrived yet, and missing that entry would repeat its records.
func (w *writer) takeOver(ctx context.Context, c *scan.Client, t *scan.Topic) error {
	asking, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()
	if _, _, err := w.client.ProducerID(asking); err != nil {
		return fmt.Errorf("take over the transactional ID %s: %w", w.topic, fenced(err))
	}
	partition := kafka.TopicPartition{Topic: t.Name}
	ends, err := c.Cluster.ListOffsets(asking, []kafka.TopicPartition{partition}, kafka.Latest, kafka.ReadUncommitted)
	if err != nil {
		return err
	}
	return w.done.read(ctx, c, t, ends[partition])
}

// commit writes records and one entry of the progress topic in one transaction. That entry lists
// marks, the positions that count as redriven from then on. It is not interrupted when ctx ends,
// because an open transaction would block the consumers of the target topic.
func (w *writer) commit(ctx context.Context, records []*scan.Record, marks []Position) error {
	value, err := encodeEntry(marks)
	if err = errors.Join(err, ctx.Err()); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx)
	entry := &scan.Record{Topic: w.topic, Key: []byte(strconv.Itoa(w.done.entries)), Value: value}
	if err := w.transact(ctx, append(records, entry)); err != nil {
		aborting, cancel := context.WithTimeout(ctx, abortTimeout)
		defer cancel()
		// A fenced producer can no longer end its transaction.
		if !errors.Is(fenced(err), ErrFenced) {
			_ = w.client.EndTransaction(aborting, kgo.TryAbort) // otherwise the brokers abort it at its timeout
		}
		return fenced(err)
	}
	w.done.entries++
	return nil
}

// transact writes records in one transaction and commits it. If that takes longer than
// transactionTimeout, it closes the client. After an error, the transaction may still be open.
func (w *writer) transact(ctx context.Context, records []*scan.Record) error {
	ctx, cancel := context.WithTimeout(ctx, transactionTimeout)
	defer cancel()
	// The client retries a record that it has sent for as long as it is open, so only closing it
	// ends the wait.
	stop := context.AfterFunc(ctx, w.close)
	defer stop()
	if err := w.client.BeginTransaction(); err != nil {
		return fmt.Errorf("begin a transaction: %w", err)
	}
	for len(records) > 0 {
		request := w.connection.FirstRequest(records)
		for _, result := range w.client.ProduceSync(ctx, request...) {
			if result.Err != nil {
				return fmt.Errorf("write to partition %d of topic %s: %w",
					result.Record.Partition, result.Record.Topic, w.unanswered.explain(cmp.Or(ctx.Err(), result.Err)))
			}
		}
		records = records[len(request):]
	}
	if err := w.client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return fmt.Errorf("commit a transaction: %w", err)
	}
	return nil
}

// fenced adds ErrFenced to the errors that a fenced producer gets.
func fenced(err error) error {
	if errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.InvalidProducerEpoch) {
		return fmt.Errorf("%w: %w", ErrFenced, err)
	}
	return err
}

// progressTopic creates the progress topic if it is absent, and checks that it keeps its records.
func (r *run) progressTopic(ctx context.Context) (t *scan.Topic, err error) {
	ctx, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()
	name := ProgressTopic(r.Graph.Job)
	t, err = r.Client.Describe(ctx, name)
	if errors.Is(err, scan.ErrNoTopic) {
		t, err = r.createProgressTopic(ctx, name)
	}
	if err != nil {
		return nil, err
	}
	if policy := r.settings(ctx, name)[cleanupPolicy]; policy != "" && policy != "compact" {
		return nil, fmt.Errorf("progress topic %s has cleanup.policy=%s, so its records would expire; "+
			"set it to compact", name, policy)
	}
	return t, nil
}

// createProgressTopic creates the progress topic, and waits until the brokers describe it.
func (r *run) createProgressTopic(ctx context.Context, name string) (t *scan.Topic, err error) {
	err = r.Client.Cluster.CreateTopic(ctx, kafka.NewTopic{
		Name: name, Partitions: 1, Settings: kafka.Settings{cleanupPolicy: "compact"},
	})
	// TOPIC_ALREADY_EXISTS is no failure: another run may have just created the topic.
	if refused, ok := errors.AsType[*kafka.Error](err); err != nil &&
		(!ok || int16(refused.Code) != kerr.TopicAlreadyExists.Code) {
		return nil, fmt.Errorf("%w; create it yourself, with 1 partition and cleanup.policy=compact", err)
	}
	err = kafka.Repeat(ctx, "wait for topic "+name, func() (err error) {
		t, err = r.Client.Describe(ctx, name)
		return err
	}, func(error) bool { return true })
	return t, err
}
