package retire

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/topics/duplicate"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/txsink"
)

// Removing a job cannot be undone. These checks refuse it while the job runs, and if the settings
// seem to mix the brokers of one job with the checkpoint store of another.

func (p *Plan) running(evidence string) error {
	return refuse("job %s is running: %s; stop all its instances first", p.Job, evidence)
}

// checkStopped fails at the signs of a running job that need no waiting.
func (p *Plan) checkStopped(ctx context.Context) error {
	s := p.settings
	if dir, leased := statedir.Find(s); leased {
		return p.running("a process uses " + dir)
	}
	if s.Cluster != nil && s.Cluster.Ephemeral {
		members, err := p.client.Cluster.Group(ctx, s.Cluster.Group, nil)
		if err != nil {
			return err
		}
		if members.Active {
			return p.running("group " + s.Cluster.Group + " has members")
		}
	}

	hasLedger, err := p.hasLedger(ctx)
	if err != nil || !hasLedger {
		return err
	}
	states, err := p.txns.States(ctx)
	if i := slices.IndexFunc(states, txsink.TransactionState.Open); i >= 0 {
		return refuse("job %s is running or was killed, because transaction %s is open; stop all its instances, "+
			"or end the transaction with weir txn commit or weir txn abort", p.Job, states[i].TransactionalID)
	}
	return err
}

// hasLedger reports whether the ledger topic exists. A job without transactions needs no ACL for a
// ledger, so for that job a denied topic counts as missing.
func (p *Plan) hasLedger(ctx context.Context) (bool, error) {
	exists, err := p.client.Cluster.Exists(ctx, p.settings.Ledger)
	if errors.Is(err, kafka.ErrTopicDenied) && !p.settings.ExactlyOnce() {
		return false, nil
	}
	return exists, err
}

// checkQuiet fails at the signs of a running job that checkStopped cannot see. For a job without
// transactions, the only sign is that it stores new checkpoints, so checkQuiet watches the store for
// a while. It also fails if the checkpoints have changed since Survey listed them.
func (p *Plan) checkQuiet(ctx context.Context) error {
	s, own := p.settings, p.stores[0]
	if own.catalog == nil {
		return nil
	}

	detector := duplicate.NewDetector(duplicate.Options{
		Settings: s, Catalog: own.catalog, Status: status.NewTracker(s.Logger), Owner: func() string { return "no instance" },
	})
	err := detector.CheckStore(ctx, p.txns)
	if other, ok := errors.AsType[*failure.AnotherInstanceError](err); ok {
		return p.running(other.Evidence)
	}
	if err != nil {
		return err
	}

	refs, err := own.catalog.List(ctx)
	if err == nil && !slices.Equal(refs, own.refs) {
		return p.running("it has stored a checkpoint since the list was made")
	}
	return err
}

// checkCluster fails unless the checkpoints belong to these brokers. After a move, the old cluster
// has topics of the same names, while the store serves the job in the new one.
func (p *Plan) checkCluster(ctx context.Context) error {
	if p.last == nil {
		return nil
	}

	// An interrupted removal has passed this check, and may have deleted the topics since; see
	// noteCluster.
	begun, err := p.notes().Get(ctx, p.clusterNote())
	if err != nil || begun != "" {
		return err
	}

	topics := slices.Clone(p.last.Outputs)
	// An input topic is evidence only if it is in the job's own Kafka cluster (Local), and a source
	// still reads it (Continues). The positions of a removed source may be from a former cluster.
	for _, at := range inputs.Local(p.last.Positions) {
		if inputs.Continues(p.settings.Graph, at) {
			topics = append(topics, checkpoint.Topic{Topic: at.Topic, ID: at.TopicID})
		}
	}
	// One topic that still exists with its stored ID is enough.
	for _, was := range slices.Compact(topics) {
		is, err := p.topic(ctx, was.Topic)
		if err != nil || is != nil && !record.TopicID(is.ID).Replaces(was.ID) {
			return err
		}
	}
	return refuse("these brokers have no topic of checkpoint %d in %s, so that job may run in another Kafka cluster; "+
		"correct kafka.brokers, or delete what is left by hand", p.last.Checkpoint, p.stores[0].location)
}

func (p *Plan) notes() checkpoint.Notes { return p.stores[0].catalog.Notes("removal") }

// clusterNote returns the key and the text of the note that noteCluster stores. The key names the
// run (the attempt) that wrote the last checkpoint, and this Kafka cluster. So the note is not found
// if the job has stored a checkpoint since, or if the command is given other brokers.
func (p *Plan) clusterNote() string { return p.last.Run + " in " + p.client.Cluster.ID() }

// noteCluster records in the checkpoint store that checkCluster has passed. That check looks for
// the job's topics, which the removal may delete. If the removal is interrupted, the next command
// relies on the note.
func (p *Plan) noteCluster(ctx context.Context) error {
	if p.last == nil {
		return nil
	}
	return p.notes().Create(ctx, p.clusterNote(), p.clusterNote())
}

// checkStore fails if the ledger belongs to a job with another checkpoint store.
func (p *Plan) checkStore(ctx context.Context) error {
	commit, err := p.txns.Hint(ctx) // the last visible commit record in the ledger, or nil
	if err != nil || commit == nil {
		return err
	}

	own := p.stores[0]
	// The store must have the ledger's last checkpoint, unless the job has continued without
	// transactions. The ledger is then outdated, and that checkpoint may have been deleted.
	follows := p.last != nil && p.last.Checkpoint > commit.Checkpoint && p.last.Transaction.IsZero()
	isCommitted := func(r checkpoint.Ref) bool { return r.Location == commit.Manifest.Name }
	if follows || slices.ContainsFunc(own.refs, isCommitted) {
		return nil
	}
	return refuse("ledger %s names checkpoint %d, which is not in %s; correct checkpoint.store, or delete the ledger "+
		"by hand if the checkpoints are lost", p.settings.Ledger, commit.Checkpoint, own.location)
}
