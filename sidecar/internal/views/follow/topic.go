package follow

import (
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/formats/duration"
)

// A topic that deletes old records can lose rows that its view should have. The loss goes unnoticed
// until the view is next loaded from the topic, as after a restart. This file polls the topic's
// retention, and warns of such a loss in advance.

// The retention of a view's topic is read once in retentionPoll, within retentionTimeout.
const retentionPoll, retentionTimeout = time.Minute, 5 * time.Second

// topicRetention is what Kafka keeps of a view's topic. It is zero as long as it is unknown, as for a
// user without the DescribeConfigs ACL.
type topicRetention kafka.Retention

// watchRetention sets f.retention, and keeps it current until ctx ends.
func (f *follower) watchRetention(ctx context.Context) {
	cluster, topic := f.client.Cluster, f.view.Schema.View.Topic
	read := func() {
		ctx, cancel := context.WithTimeout(ctx, retentionTimeout)
		defer cancel()
		all, _ := cluster.Retention(ctx, []string{topic}) // after an error, the last result counts
		if found, known := all[topic]; known {
			f.retention.Store(new(topicRetention(found)))
		}
	}

	f.retention.Store(new(topicRetention))
	read()
	f.background.Go(func() {
		for sleep.For(ctx, retentionPoll) == nil {
			read()
		}
	})
}

// outlasts reports whether Kafka keeps each record at least until the view's own retention, e.Period,
// has expired its row. Kafka goes by the timestamp of a record, and the view by the time in its row,
// which is later by at most e.Lead. A view without a retention needs its rows forever.
func (t *topicRetention) outlasts(e *expiry) bool {
	return e.Period > 0 && t.Age.Milliseconds() >= e.Period.Milliseconds()+e.Lead
}

// warnOfTopic warns if the topic's retention.ms will delete rows that the view should have. It does
// not warn of retention.bytes, because that limit may never be reached. Once Kafka has deleted records
// because of it, Version.Incomplete reports that.
func (f *follower) warnOfTopic() {
	if f.replica != nil {
		f.view.topicWarning.set(f.Logger, f.describeLoss())
	}
}

// describeLoss returns the text of that warning with a remedy, or "" if no row is at risk.
func (f *follower) describeLoss() string {
	t, e := f.retention.Load(), &f.replica.expiry
	if t.Age == 0 || t.outlasts(e) {
		return ""
	}

	remedy := "set its cleanup.policy to compact"
	if e.Period > 0 && t.Age > e.Period {
		remedy += ", since some rows have no time, or one far after the timestamp of their record"
	} else if e.Period > 0 {
		remedy += ", or raise its retention.ms well above the view's retention of " + duration.Format(e.Period)
	}
	def := f.view.Schema.View
	return fmt.Sprintf("view %s can lose rows at a restart, because topic %s deletes records after %s; %s",
		def.Name, def.Topic, duration.Format(t.Age), remedy)
}
