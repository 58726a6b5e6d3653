package txsink

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
)

// ledgerVersion is the version of the witness's form. A reader refuses others.
const ledgerVersion = 2

// Witness is the record that is visible in the ledger topic exactly when a checkpoint is committed.
type Witness struct {
	Version    int                 `json:"version"`
	Job        string              `json:"job"`
	Checkpoint record.CheckpointID `json:"checkpoint"`
	Attempt    record.Attempt      `json:"attempt"`
	Identity   record.Identity     `json:"transaction"`
	// Manifest says where the checkpoint's manifest lies, and its digest.
	Manifest record.Blob `json:"manifest"`
	// Positions are the offsets up to which the results are in the output, for people and tools; none where there are more than mostPositions.
	Positions []record.Position `json:"positions"`
}

// mostPositions keeps a witness well below the megabyte that brokers take: each position has about 140 bytes. The manifest has them all.
const mostPositions = 1000

// encodeWitness is deterministic: recovery writes the very same record again.
func encodeWitness(w Witness) ([]byte, error) {
	w.Version = ledgerVersion
	if len(w.Positions) > mostPositions {
		w.Positions = []record.Position{}
	}
	w.Positions = slices.Clone(w.Positions)
	for i := range w.Positions {
		w.Positions[i].Clock = record.Clock{} // ledgerVersion has no clocks; the manifest has them
	}
	return json.Marshal(w)
}

// decodeWitness refuses what it does not know: an older binary must not act on half of what a newer one wrote.
func decodeWitness(value []byte) (Witness, error) {
	var version struct {
		Version int `json:"version"`
	}
	if err := json.Unmarshal(value, &version); err != nil {
		return Witness{}, fmt.Errorf("ledger record: %w", err)
	}
	if version.Version != ledgerVersion {
		return Witness{}, fmt.Errorf("ledger record of version %d; this binary knows version %d: use the version of Weir that wrote it", version.Version, ledgerVersion)
	}
	var w Witness
	d := json.NewDecoder(bytes.NewReader(value))
	d.DisallowUnknownFields()
	if err := d.Decode(&w); err != nil {
		return Witness{}, fmt.Errorf("ledger record: %w", err)
	}
	if w.Checkpoint < 1 || w.Manifest.Name == "" {
		return Witness{}, fmt.Errorf("ledger record: checkpoint %d with manifest %q", w.Checkpoint, w.Manifest.Name)
	}
	return w, nil
}

// noTimestamp is what a record has that tells no time (org.apache.kafka.common.record.RecordBatch). Nothing reads that of a witness, and brokers refuse one
// that is an hour ahead of their own clock: a commit must not depend on this machine's.
const noTimestamp = -1

// ledgerBatch is the record batch of a witness, the first and only one of its identity in the ledger.
func ledgerBatch(w Witness) ([]byte, error) {
	value, err := encodeWitness(w)
	if err != nil {
		return nil, err
	}
	producer := wire.Anonymous()
	if !w.Identity.IsZero() {
		producer = wire.Producer{ID: w.Identity.ProducerID, Epoch: w.Identity.Epoch, Transactional: true}
	}
	var b wire.Builder
	b.Reset(nil)
	b.Add(&record.Record{Key: []byte(w.Job), Value: value, Timestamp: noTimestamp})
	return b.Seal(producer, &wire.Compressor{})
}

// writeWitness produces the witness within its transaction and returns its offset. Repeating it is harmless: the sequence is
// the same, so a broker that has it already says so by success.
func (t *Transactions) writeWitness(ctx context.Context, w Witness) (int64, error) {
	b, err := ledgerBatch(w)
	if err != nil {
		return 0, err
	}
	req := &wire.ProduceRequest{
		TransactionalID: w.Identity.TransactionalID, Timeout: int32(t.opts.RequestTimeout / time.Millisecond),
		Batches: []wire.PartitionBatch{{Topic: t.opts.Ledger, Data: b}},
	}
	var offset int64
	err = t.onLedger(ctx, kafka.ProduceBatch, fmt.Sprintf("write the witness of checkpoint %d", w.Checkpoint), func(c *kafka.Conn) (int16, error) {
		resp, err := c.ProduceAndWait(req)
		if err != nil {
			return 0, err
		}
		got := resp.Partition(t.opts.Ledger, 0)
		if got == nil {
			return 0, errNoAnswer
		}
		offset = got.Offset
		return got.Code, nil
	})
	return offset, err
}

// onLedger makes a request to the leader of the ledger partition, again and again while waiting or looking for the leader
// can help. The request returns Kafka's error code.
func (t *Transactions) onLedger(ctx context.Context, r kafka.Request, op string, request func(*kafka.Conn) (int16, error)) error {
	began := time.Now()
	return kafka.Repeat(ctx, op, func() error { return t.onceOnLedger(ctx, op, request) }, func(err error) bool {
		if kafka.Classify(r, err) == kafka.Retry && time.Since(began) >= refusedLong { // as for results: there may be another leader
			_ = t.cluster.Refresh(ctx, t.opts.Ledger)
		}
		return t.again(ctx, r, err, t.opts.Ledger)
	})
}

// again says that an error of a request to the leader of a topic's partition is worth another try, and looks for the leader
// where that may help.
func (t *Transactions) again(ctx context.Context, r kafka.Request, err error, topic string) bool {
	class := kafka.Classify(r, err)
	if class >= kafka.Fenced {
		return false
	}
	t.tried(err)
	if class == kafka.Refresh {
		_ = t.cluster.Refresh(ctx, topic) // the next try tells
	}
	return true
}

func (t *Transactions) onceOnLedger(ctx context.Context, op string, request func(*kafka.Conn) (int16, error)) error {
	addr, _, err := t.cluster.Leader(t.opts.Ledger, 0)
	if err != nil {
		return err
	}
	code, err := kafka.CallConn(ctx, t.cluster, kafka.Ledger, addr, request)
	if err != nil {
		return fmt.Errorf("%s: broker %s: %w", op, addr, err)
	}
	if code := sarama.KError(code); code != sarama.ErrNoError {
		return &kafka.Error{Op: op, Code: code}
	}
	return nil
}

// ledgerStep is how far before the end the search for the last witness begins; each witness takes two offsets, one of them
// its marker.
const ledgerStep = 256

// ledgerView is what a read of the ledger shows.
type ledgerView struct {
	// last is the last witness of the job, nil where there is none.
	last *Witness
	// committed are the identities of all witnesses read: the last one's, and those of before that are not compacted yet.
	committed map[record.Identity]bool
}

// lastWitness reads the ledger below offset end, back to the last witness at least. advanced is called whenever it has got on. Compaction keeps the last witness
// and where the ledger begins: one that begins later and has none was emptied, which must not look like a job that was never there.
func (t *Transactions) lastWitness(ctx context.Context, end int64, advanced func()) (ledgerView, error) {
	tp := kafka.TopicPartition{Topic: t.opts.Ledger}
	starts, err := t.cluster.ListOffsets(ctx, []kafka.TopicPartition{tp}, kafka.Earliest, sarama.ReadUncommitted)
	if err != nil {
		return ledgerView{}, err
	}
	for step := int64(ledgerStep); ; step *= 8 {
		from := max(starts[tp], end-step)
		v, err := t.scan(ctx, from, end, advanced)
		if v.last == nil && err == nil && from == starts[tp] && from > 0 {
			err = &LedgerError{t.opts.Ledger, ErrEmptied}
		}
		if v.last != nil || err != nil || from == starts[tp] {
			return v, err
		}
	}
}

// scan reads the ledger from one offset until its position reaches end. It waits for the last stable offset to get there.
func (t *Transactions) scan(ctx context.Context, from, end int64, advanced func()) (ledgerView, error) {
	v := ledgerView{committed: map[record.Identity]bool{}}
	var filter wire.CommittedFilter
	d := &wire.Decompressor{Limit: witnessBytes}
	for from < end {
		got, err := t.fetchLedger(ctx, from)
		if err != nil {
			return ledgerView{}, err
		}
		filter.Reset(got.Aborted)
		for data := got.Records; len(data) > 0; {
			var b wire.Batch
			b, data, err = wire.Next(data)
			if errors.Is(err, wire.ErrCut) {
				break
			}
			if err == nil && filter.Accept(&b) {
				err = t.view(&v, &b, d, from, end)
			}
			if err != nil {
				return ledgerView{}, fmt.Errorf("record batch of %s at offset %d: %w", t.opts.Ledger, from, err)
			}
			if next := b.LastOffset + 1; next > from {
				from = next
				advanced()
			}
		}
	}
	return v, nil
}

// view adds the job's witnesses among b's records from one offset on and below another.
func (t *Transactions) view(v *ledgerView, b *wire.Batch, d *wire.Decompressor, from, end int64) error {
	rs, err := b.Records(d)
	if err != nil {
		return err
	}
	records, err := rs.Append(nil, record.Record{}, rs.Left())
	if err != nil {
		return err
	}
	for _, r := range records {
		if r.Offset < from || r.Offset >= end || string(r.Key) != t.opts.Job || r.Value == nil {
			continue
		}
		w, err := decodeWitness(r.Value)
		if err != nil {
			return err
		}
		v.last = &w
		v.committed[w.Identity] = true
	}
	return nil
}

const (
	ledgerFetchBytes = 256 << 10
	ledgerFetchWait  = 100
	// witnessBytes bounds a record batch of the ledger.
	witnessBytes = 1 << 20
)

func (t *Transactions) fetchLedger(ctx context.Context, from int64) (got *wire.Fetched, err error) {
	req := &wire.FetchRequest{MaxWait: ledgerFetchWait, MaxBytes: ledgerFetchBytes, Partitions: []wire.FetchPartition{
		{Topic: t.opts.Ledger, Offset: from, LeaderEpoch: -1, MaxBytes: ledgerFetchBytes},
	}}
	err = t.onLedger(ctx, kafka.FetchBatch, "read the ledger", func(c *kafka.Conn) (int16, error) {
		resp, err := c.Fetch(req)
		if err != nil {
			return 0, err
		}
		got = resp.Partition(t.opts.Ledger, 0)
		switch {
		case resp.Code != 0:
			return resp.Code, nil
		case got == nil && resp.Throttle > 0: // a throttled fetch returns no partitions
			got = &wire.Fetched{}
		case got == nil:
			return 0, errNoAnswer
		}
		return got.Code, nil
	})
	return got, err
}
