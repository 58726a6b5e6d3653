package consumer

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/record"
)

// site is a Kafka cluster with sources. Each has a manager goroutine of its own, so that an outage
// of one cluster delays no leader change in another. A cluster is called remote if it is one of
// the setting kafka_clusters, and not the job's own.
type site struct {
	cluster *kafka.Cluster
	// id is the ID of the Kafka cluster, which is stored with the positions of its topics.
	id string
	// sources has indexes in Options.Sources, and topics has their topics.
	sources []int32
	topics  []string
	// lost tells the manager that a partition has no fetcher.
	lost chan struct{}
	// outage is why a remote cluster has not responded, or nil.
	outage atomic.Pointer[error]

	// The manager owns the following fields.

	// unstarted is true if the start offset of a partition is still unknown, because the partition
	// has no leader to ask for it.
	unstarted bool
	// unheardSince is when the brokers stopped responding to metadata requests, or zero.
	unheardSince time.Time
	// missingSince is when each missing topic was first found missing.
	missingSince map[string]time.Time
	noMetadata   seldom.Log
}

// findSites groups the sources by cluster. Their metadata must be loaded.
func (c *Consumer) findSites() {
	c.sites = map[*kafka.Cluster]*site{}
	ids := c.cluster.RemoteIDs()
	for i, s := range c.opts.Sources {
		in, _ := c.cluster.Route(s.Topic)
		at := c.sites[in]
		if at == nil {
			at = &site{cluster: in, id: ids[in.Name()], lost: make(chan struct{}, 1), missingSince: map[string]time.Time{}}
			c.sites[in] = at
		}
		at.sources, at.topics = append(at.sources, int32(i)), append(at.topics, s.Topic)
	}
}

func (c *Consumer) siteOf(topic string) *site {
	in, _ := c.cluster.Route(topic)
	return c.sites[in]
}

// bare returns the name that the topic of p has in its cluster. Within Weir, the topic of a remote
// cluster is named CLUSTER:TOPIC, and the brokers must get it without that prefix.
func (f *fetcher) bare(p *partition) string {
	_, name := f.consumer.cluster.Route(p.topic)
	return name
}

// Outages returns an error for each remote cluster that does not respond. Any goroutine may call it.
func (c *Consumer) Outages() (errs []error) {
	for _, at := range c.sites {
		if err := at.outage.Load(); err != nil {
			errs = append(errs, *err)
		}
	}
	return errs
}

// owns returns an error if the stored position p was taken in another Kafka cluster than at. It
// checks only a position in the current topic of s. The caller checks separately whether a position
// belongs to another topic.
func (at *site) owns(p record.Position, s Source) error {
	if p.Topic != s.Topic {
		return nil
	}
	return at.sameCluster(s, p.ClusterID, p)
}

// sameCluster returns an *OtherClusterError if the cluster ID has changed. The parameter before is
// the ID that the positions of s belong to, and it is compared with the ID that the brokers report
// now. If either ID is unknown (empty), there is nothing to compare. p is the stored position, if any.
func (at *site) sameCluster(s Source, before string, p record.Position) error {
	if now := at.cluster.ID(); before != "" && now != "" && now != before {
		return &OtherClusterError{Source: s.Name, Cluster: at.cluster.Name(), Old: before, New: now, At: p}
	}
	return nil
}

// OtherClusterError means that the brokers of a remote source belong to another Kafka cluster than
// its positions. Old and New are cluster IDs.
type OtherClusterError struct {
	Source, Cluster, Old, New string
	// At is the first stored position of the source. It is zero if the cluster has changed since the start.
	At record.Position
}

// Error names both clusters and the setting to correct.
func (e *OtherClusterError) Error() string {
	return fmt.Sprintf("source %s: its offsets belong to the Kafka cluster with ID %s, but the brokers report ID %s; "+
		"correct kafka_clusters.%s.brokers; %s", e.Source, e.Old, e.New, e.Cluster, copyHint(e.Source))
}

// OperatorDecides reports that a restart cannot fix the error.
func (e *OtherClusterError) OperatorDecides() bool { return true }

// Loss returns the value of --accept-loss with which the job reads the new cluster's topic from its
// beginning. Without a stored position it returns "", and the next start has the value.
func (e *OtherClusterError) Loss() string {
	if e.At.Topic == "" {
		return ""
	}
	return consent.Value(e.Source, idAt("cluster "+e.New, e.At))
}
