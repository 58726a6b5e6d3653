package filling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/remote/fill"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

const (
	// longestTransaction is the default of the brokers' transaction.max.timeout.ms.
	longestTransaction = 15 * time.Minute
	// maxBuffered limits the bytes that wait for the brokers, and maxRow those of one row.
	maxBuffered, maxRow = 16 << 20, 950 << 10
)

// writer owns the transactional ID of a topic. After an error it does not abort its transaction.
// The next writer does that when it takes over the ID. Until then the open transaction blocks
// read_committed consumers, which is harmless because only this job reads the topic.
type writer struct {
	client  *kgo.Client
	timeout time.Duration
	close   func()
	// firstRow is when the input gave its first row, or zero.
	firstRow time.Time
}

// openWriter returns the writer of a topic, and so fences earlier writers. All rows must fit into
// one transaction, so it asks for a long timeout. If the brokers refuse that, it falls back on the
// job's kafka.transaction_timeout.
func openWriter(ctx context.Context, s *settings.Settings, topic string) (*writer, error) {
	w, err := takeOver(ctx, s, topic, max(longestTransaction, s.Timeouts.Transaction))
	if errors.Is(err, kerr.InvalidTransactionTimeout) {
		w, err = takeOver(ctx, s, topic, s.Timeouts.Transaction)
	}
	return w, explainDenial(err)
}

// takeOver creates a producer whose transactional ID is the name of the topic, and whose
// transactions have the given timeout. Asking for the producer ID is what fences the earlier
// writers.
func takeOver(ctx context.Context, s *settings.Settings, topic string, timeout time.Duration) (*writer, error) {
	const requestBytes = kafka.DefaultMaxRequestBytes // a row of maxRow bytes fits
	client, err := kgo.NewClient(append(kafka.Franz(s.Kafka),
		kgo.BrokerMaxWriteBytes(requestBytes), kgo.ProducerBatchMaxBytes(requestBytes),
		kgo.TransactionalID(topic), kgo.TransactionTimeout(timeout), kgo.DefaultProduceTopic(topic),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MaxBufferedBytes(maxBuffered),
		kgo.MetadataMinAge(100*time.Millisecond))...)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()
	if _, _, err := client.ProducerID(ctx); err != nil {
		client.Close()
		return nil, fmt.Errorf("take over the transactional ID: %w", err)
	}
	return &writer{client: client, timeout: timeout, close: sync.OnceFunc(client.Close)}, nil
}

// commit writes all rows in one transaction, and returns their count.
func (w *writer) commit(ctx context.Context, rows *fill.Input) (count int, err error) {
	tooSlow := fmt.Errorf("the rows were not written within %v, the limit of one transaction; "+
		"split the input, or raise kafka.transaction_timeout", duration.Format(w.timeout))
	ctx, cancel := context.WithTimeoutCause(ctx, w.timeout, finalError{tooSlow})
	defer cancel()

	// Once the client has sent a record, it keeps retrying it even after ctx has ended. Only
	// closing the client stops that, and lets produce return.
	stop := context.AfterFunc(ctx, w.close)
	defer stop()

	if err := w.client.BeginTransaction(); err != nil {
		return 0, err
	}
	if count, err = w.produce(ctx, rows); err != nil {
		return 0, cmp.Or(context.Cause(ctx), explainDenial(err))
	}
	return count, w.client.EndTransaction(ctx, kgo.TryCommit)
}

// produce returns without an error only if the brokers have acknowledged every row.
func (w *writer) produce(ctx context.Context, rows *fill.Input) (count int, _ error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)

	var pending sync.WaitGroup
	acknowledge := func(_ *kgo.Record, err error) {
		if err != nil {
			fail(err)
		}
		pending.Done()
	}

	for r, err := range rows.Read(ctx) {
		switch {
		case ctx.Err() != nil:
			return 0, context.Cause(ctx)
		// rows.Table is set if the input is a database table. This scan has failed halfway, which
		// leaves aborted rows in the topic. Copier limits such retries.
		case err != nil && rows.Table != nil && count > 0:
			return 0, brokenScanError{err}
		case err != nil && rows.Table != nil: // the database may come back
			return 0, err
		// An error in files or constant rows would recur in the next attempt.
		case err != nil:
			return 0, finalError{err}
		case len(r.Key)+len(r.Value) > maxRow:
			return 0, finalError{fmt.Errorf("%s:%d: the row has more than 950 KiB as JSON; shorten it", r.File, r.Line)}
		}

		if count == 0 {
			w.firstRow = time.Now()
		}
		count++
		pending.Add(1)
		w.client.Produce(ctx, &kgo.Record{Key: r.Key, Value: r.Value}, acknowledge)
	}

	pending.Wait()
	return count, context.Cause(ctx)
}

func explainDenial(err error) error {
	if errors.Is(err, kerr.TransactionalIDAuthorizationFailed) || errors.Is(err, kerr.TopicAuthorizationFailed) {
		return finalError{fmt.Errorf("%w; grant the Write ACL on the topic, and on the transactional ID of that name", err)}
	}
	return err
}
