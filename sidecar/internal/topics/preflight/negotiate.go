package preflight

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/txsink"
)

// limitation is what a job loses on brokers that do not meet one of its needs.
type limitation struct {
	needs  []kafka.Need
	effect string
}

// limitations lists the optional broker features that a job with these settings uses.
func limitations(s *settings.Settings) []limitation {
	all := []limitation{
		{[]kafka.Need{kafka.TopicIDs()}, "an input or output topic that is deleted and created again may go unnoticed"},
		{[]kafka.Need{kafka.LeaderEpochs(), kafka.APIOffsetForLeaderEpoch.Need()},
			"input that an unclean leader election has truncated may go unnoticed"},
	}
	if s.Kafka.Rack != "" {
		all = append(all, limitation{[]kafka.Need{kafka.ReadReplicas()}, "kafka.client_rack has no effect"})
	}
	if s.ExactlyOnce() {
		all = append(all, limitation{[]kafka.Need{kafka.APIDescribeProducers.Need()},
			"if the brokers lose a transaction marker, Weir cannot repair the hanging transaction"})
	}
	if s.ExactlyOnce() && s.Group != "" {
		all = append(all, limitation{[]kafka.Need{kafka.APIAddOffsetsToTxn.Need(), kafka.APITxnOffsetCommit.Need()},
			"the job's offsets are not shown in its consumer group"})
	}
	return all
}

// negotiate fails if the brokers lack an API that the job cannot do without. It warns once of each
// safety check or feature that is lost on these brokers.
func negotiate(ctx context.Context, cluster *kafka.Cluster, s *settings.Settings) error {
	cluster.LogThrottles(s.Logger)
	lacking, err := cluster.Lacks(ctx, kafka.APIProduce.Need(), kafka.APIFetch.Need(), kafka.APIListOffsets.Need(),
		kafka.APIMetadata.Need(), kafka.APIInitProducerID.Need())
	if err != nil {
		return err
	}
	if len(lacking) > 0 {
		return fmt.Errorf("the job cannot run on this cluster: %w", lacking[0].Unmet())
	}
	if s.ExactlyOnce() {
		if err := txsink.CheckAPIs(ctx, cluster); err != nil {
			return err
		}
	}
	for _, l := range limitations(s) {
		if lacking, err = cluster.Lacks(ctx, l.needs...); err != nil {
			return err
		}
		if len(lacking) > 0 {
			s.Logger.Warn(fmt.Sprintf("the brokers do not support %v: %s", lacking[0], l.effect))
		}
	}
	return nil
}
