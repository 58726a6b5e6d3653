package restore

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/txsink"
)

// unrecordedCommits finds the checkpoints that count as committed without a commit record. A
// checkpoint normally counts once its transaction has written such a record to the ledger topic.
// The record is missing if the checkpoint had no transaction, or if the ledger was lost since.
type unrecordedCommits struct {
	settings  *settings.Settings
	kafka     *kafka.Cluster
	manifests manifestFinder
	layout    Layout
}

// newest returns the newest checkpoint after last that is valid without a commit
// record, or nil. A checkpoint taken without a transaction is valid once it is stored. Any other
// checkpoint without a commit record was not committed, unless the record was in another ledger.
func (u unrecordedCommits) newest(ctx context.Context, ledger record.TopicID, last *txsink.Witness) (
	*checkpoint.Manifest, record.Blob, error,
) {
	s, after := u.settings, record.CheckpointID(0)
	if last != nil {
		after = last.Checkpoint
	}
	// Look for a checkpoint without a transaction, or one that was written for another ledger: a
	// topic with another name or ID.
	m, manifest, err := u.manifests.newestAfter(ctx, after, func(m *checkpoint.Manifest) bool {
		return m.Transaction.IsZero() ||
			!slices.ContainsFunc(m.Outputs, func(t checkpoint.Topic) bool {
				return t.Topic == s.Ledger && !ledger.Replaces(t.ID)
			})
	})
	// The ledger has no commit record, and no topic ID shows that it was replaced. The brokers may
	// not report IDs, so look for other signs.
	if err == nil && last == nil && (m == nil || m.Transaction.IsZero()) {
		m, manifest, err = u.orOfLostLedger(ctx, m, manifest)
	}
	// A checkpoint without a transaction is valid as it is.
	if err != nil || m == nil || m.Transaction.IsZero() {
		return m, manifest, err
	}
	// The checkpoint had a transaction in a ledger that is gone, so nothing tells whether it was
	// committed. The job stops unless the administrator accepts that risk.
	lost, err := ledgerLoss{settings: s, kafka: u.kafka, layout: u.layout}.describe(ctx, m)
	if err == nil && !s.AcceptsLoss(lost.Consent) {
		err = lost
	}
	if err != nil {
		return nil, record.Blob{}, err
	}
	s.Logger.Warn("treating the newest checkpoint as committed because of --accept-loss", "checkpoint", m.Checkpoint,
		"because", lost)
	return m, manifest, nil
}

// orOfLostLedger detects a recreated ledger on brokers that report no topic IDs. It is called if
// the ledger holds no commit record. base is the newest checkpoint without a transaction, or nil.
// The result is the newest checkpoint if the ledger must once have had records, and base otherwise.
//
// That needs a checkpoint after base that had a transaction in this ledger, and one of two signs.
// Either more checkpoints follow base than can be uncommitted at one time, so one of them was
// committed. Or the ledger's end offset is 0, although that transaction has ended, and even an
// aborted one would have left a transaction marker there.
func (u unrecordedCommits) orOfLostLedger(
	ctx context.Context, base *checkpoint.Manifest, blob record.Blob,
) (*checkpoint.Manifest, record.Blob, error) {
	s, after := u.settings, record.CheckpointID(0)
	if base != nil {
		after = base.Checkpoint
	}
	m, manifest, err := u.manifests.newestAfter(ctx, after, func(m *checkpoint.Manifest) bool {
		return slices.ContainsFunc(m.Outputs, func(t checkpoint.Topic) bool { return t.Topic == s.Ledger && t.ID.IsZero() })
	})
	if err != nil || m == nil {
		return base, blob, err
	}
	ledger := kafka.TopicPartition{Topic: s.Ledger}
	logs, err := u.kafka.Extents(ctx, []kafka.TopicPartition{ledger})
	// At most this many checkpoints can be stored and not yet committed at one time.
	uncommitted := record.CheckpointID(max(s.Checkpoint.Transactions, s.Checkpoint.InFlight))
	if err != nil || logs[ledger].End > 0 && m.Checkpoint <= after+uncommitted {
		return base, blob, err
	}
	return m, manifest, nil
}

// ledgerLoss tells a recreated ledger from a renamed one, and from one in another Kafka cluster.
type ledgerLoss struct {
	settings *settings.Settings
	kafka    *kafka.Cluster
	layout   Layout
}

// describe returns an error value that says how the ledger of checkpoint m was lost: the job is in
// another Kafka cluster (Strange), the ledger has another name (Renamed), or else it was recreated.
func (l ledgerLoss) describe(ctx context.Context, m *checkpoint.Manifest) (*failure.LostLedgerError, error) {
	lost := &failure.LostLedgerError{Topic: l.settings.Ledger, Newest: m.Checkpoint}
	var err error
	lost.Strange, err = l.isOtherCluster(ctx, m)
	if err == nil && lost.Strange {
		lost.Others, err = l.lostWithLedger(ctx, m)
	}
	lost.Renamed = !lost.Strange && !hasTopic(m.Outputs, lost.Topic)
	if err != nil {
		return lost, err
	}

	ledger, err := l.topic(ctx, lost.Topic)
	lost.Consent = consent.Replaced(ledger.Topic, ledger.ID)
	if lost.Strange || lost.Renamed || ledger.ID.IsZero() {
		lost.Consent = otherLedger(ledger, m)
	}
	return lost, err
}

// otherLedger returns the value of --accept-loss with which the job continues from m with a ledger
// that it may have used before, as when it moves back and forth between two Kafka clusters.
func otherLedger(ledger checkpoint.Topic, m *checkpoint.Manifest) string {
	return consent.Value(ledger.Topic, consent.ID("ledger", ledger.ID, m.Checkpoint))
}

// topic returns the present ID of a topic. It is zero if the topic does not exist.
func (l ledgerLoss) topic(ctx context.Context, name string) (checkpoint.Topic, error) {
	if i := slices.IndexFunc(l.layout.Outputs, func(t checkpoint.Topic) bool { return t.Topic == name }); i >= 0 {
		return l.layout.Outputs[i], nil
	}
	if l.layout.Partitions[name] == 0 {
		return checkpoint.Topic{Topic: name}, nil
	}
	t, err := l.kafka.Topic(ctx, name)
	if err != nil {
		return checkpoint.Topic{}, err
	}
	return checkpoint.Topic{Topic: name, ID: record.TopicID(t.ID)}, nil
}

// lostWithLedger returns the values of --accept-loss for the checkpoint's output topics and sources
// that the pipeline still has, except for the ledger. It leaves out sources that read from another
// Kafka cluster than the job's own (inputs.Local).
func (l ledgerLoss) lostWithLedger(ctx context.Context, m *checkpoint.Manifest) (values []string, _ error) {
	for _, t := range l.layout.Outputs {
		if t.Topic != l.settings.Ledger && hasTopic(m.Outputs, t.Topic) {
			values = append(values, consent.Replaced(t.Topic, t.ID))
		}
	}
	done := map[string]bool{}
	for _, p := range inputs.Local(m.Positions) {
		if plans.SourceIndex(l.layout.Plan, p.Source) < 0 || done[p.Source] {
			continue
		}
		done[p.Source] = true
		t, err := l.topic(ctx, p.Topic)
		if err != nil {
			return nil, err
		}
		if value := consent.Replaced(p.Source, t.ID); !slices.Contains(values, value) {
			values = append(values, value)
		}
	}
	return values, nil
}

// isOtherCluster reports whether the job now runs on another Kafka cluster than checkpoint m did.
// It assumes so if at least one topic of m exists, and all that exist have another topic ID than in
// m. It ignores topics that this user may not describe, and inputs from remote clusters.
func (l ledgerLoss) isOtherCluster(ctx context.Context, m *checkpoint.Manifest) (bool, error) {
	was := map[string]record.TopicID{}
	for _, t := range m.Outputs {
		was[t.Topic] = t.ID
	}
	for _, p := range inputs.Local(m.Positions) {
		was[p.Topic] = p.TopicID
	}
	other := false
	for name, id := range was {
		exists, err := l.kafka.Exists(ctx, name)
		if errors.Is(err, kafka.ErrTopicDenied) {
			continue
		}
		if err != nil {
			return false, err
		}
		if !exists {
			continue
		}
		if t, err := l.kafka.Topic(ctx, name); err != nil || !record.TopicID(t.ID).Replaces(id) {
			return false, err
		}
		other = true
	}
	return other, nil
}
