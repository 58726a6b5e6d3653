package follow

import (
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/formats/duration"
)

// The retention of a view's topic is read once in retentionPoll, within retentionTimeout.
const retentionPoll, retentionTimeout = time.Minute, 5 * time.Second

// topicRetention is what Kafka keeps of a view's topic.
type topicRetention struct {
	// Retention is zero as long as it is unknown, as for a user without the DescribeConfigs ACL.
	kafka.Retention
	asked time.Time
}

// outlasts reports whether Kafka deletes by time, and only the records of expired rows.
func (t *topicRetention) outlasts(e *expiry) bool {
	return e.Period > 0 && t.Bytes == 0 && t.Age.Milliseconds() >= e.Period.Milliseconds()+e.Lead
}

// checkTopic warns if Kafka will delete rows that the view should have.
func (f *follower) checkTopic(ctx context.Context) {
	if f.replica == nil {
		return
	}
	if time.Since(f.retention.asked) >= retentionPoll {
		ctx, cancel := context.WithTimeout(ctx, retentionTimeout)
		defer cancel()
		topic := f.replica.topic.Name
		all, _ := f.client.Cluster.Retention(ctx, []string{topic}) // after an error, the last result counts
		if found, known := all[topic]; known {
			f.retention.Retention = found
		}
		f.retention.asked = time.Now()
	}
	f.view.topicWarning.set(f.Logger, f.describeLoss())
}

func (f *follower) describeLoss() string {
	t, e := &f.retention, &f.replica.expiry
	if t.Retention == (kafka.Retention{}) || t.outlasts(e) {
		return ""
	}

	limit, remedy := "after "+duration.Format(t.Age), "set its cleanup.policy to compact"
	switch {
	case t.Bytes > 0:
		limit = "beyond its retention.bytes"
	case e.Period > 0:
		remedy += ", or raise its retention.ms well above the view's retention of " + duration.Format(e.Period)
	}
	def := f.view.Schema.View
	return fmt.Sprintf("view %s can lose rows at a restart, because topic %s deletes records %s; %s",
		def.Name, def.Topic, limit, remedy)
}
