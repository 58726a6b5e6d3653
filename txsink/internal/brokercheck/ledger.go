package brokercheck

import (
	"context"
	"errors"
	"strings"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/ledgertopic"
)

// createLedger creates the ledger if it is missing, and waits until it can be written.
func (p *checker) createLedger(ctx context.Context) {
	_, err := p.cluster.Topic(ctx, p.opts.Ledger)
	if !errors.Is(err, sarama.ErrUnknownTopicOrPartition) {
		return // it exists, or checkTopics reports the error
	}
	if err := p.create(ctx); err != nil && !errors.Is(err, sarama.ErrTopicAlreadyExists) {
		p.failed(err, "ledger topic %s does not exist and could not be created: %w; "+
			"create it yourself, with 1 partition and cleanup.policy=compact", p.opts.Ledger, err)
		p.ledgerFailed = true
		return
	}
	if err := p.cluster.AwaitTopic(ctx, p.opts.Ledger); err != nil {
		p.unusable("ledger", p.opts.Ledger, err)
		p.ledgerFailed = true
	}
}

// create creates the ledger, and warns if the cluster has refused some of its settings.
func (p *checker) create(ctx context.Context) error {
	t := kafka.NewTopic{Name: p.opts.Ledger, Partitions: 1, Settings: ledgertopic.Settings()}
	refusal, err := ledgertopic.Create(ctx, p.cluster, t)
	if refusal != nil && err == nil {
		p.warn("ledger topic %s was created with cleanup.policy=compact, but without the settings that keep it small, "+
			"because the cluster refused them: %v", t.Name, refusal)
	}
	return err
}

// checkLedger refuses a topic that cannot serve as the ledger. With several partitions, commit
// records have no order. Without compaction, the last commit record of a stopped job is deleted
// with its segment.
func (p *checker) checkLedger(ctx context.Context) {
	for _, t := range p.present {
		if t.Name != p.opts.Ledger {
			continue
		}
		if n := len(t.Partitions); n != 1 {
			p.fault("ledger topic %s has %d partitions, must have 1; name another ledger, "+
				"or delete it if no job uses it", t.Name, n)
		}
		all, err := p.cluster.TopicSettings(ctx, []string{t.Name}, "cleanup.policy")
		p.unreadSettings("the ledger's cleanup.policy was", err)
		if policy, told := all[t.Name]["cleanup.policy"]; told && !onlyCompacted(policy) {
			p.fault("ledger topic %s has cleanup.policy=%s, must have compact: "+
				"the last witness would be deleted with its segment", t.Name, policy)
		}
	}
}

func onlyCompacted(policy string) bool { return strings.TrimSpace(policy) == "compact" }
