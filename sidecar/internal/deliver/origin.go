package deliver

import (
	"context"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/remote/destination"
)

// tellOrigin tells a destination.OriginAware which Kafka cluster the topic is in. Such a
// destination uses that to tell apart topics of the same name in different clusters. Clusters that
// start from one image can share an ID, so it also passes the ID of the job's ledger topic.
func (r *reader) tellOrigin(ctx context.Context, cluster *kafka.Cluster) error {
	aware, ok := r.to.(destination.OriginAware)
	if !ok {
		return nil
	}

	ctx, cancel := r.starting(ctx)
	defer cancel()

	s := r.settings
	topic, err := cluster.Topic(ctx, r.sink.Topic)
	if err != nil {
		return err
	}
	origin := destination.Origin{
		Cluster: cluster.ID(), AcceptsLoss: s.AcceptsLoss(consent.Replaced(r.sink.Topic, topic.ID)),
	}
	if s.ExactlyOnce() {
		ledger, err := cluster.Topic(ctx, s.Ledger)
		if err != nil {
			return err
		}
		origin.Ledger = ledger.ID
	}

	aware.SetOrigin(origin)
	return nil
}
