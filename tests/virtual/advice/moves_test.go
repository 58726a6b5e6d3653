package advice

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/weirstream/weir/tests/kafkatest"
)

func TestAMoveToAnotherCluster(t *testing.T) {
	for _, storeInKafka := range []bool{false, true} {
		follow(t, "Move to another Kafka cluster", func(u *user, entry text) {
			target := kafkatest.Fake(u.t, kfake.NumBrokers(1), kfake.ClusterID("new"))
			ours := strings.NewReplacer("new:9092", target.Brokers()[0], "/backup", filepath.Join(u.dir, "backup"),
				"page-views", "shop", "view-counts", "totals", "views", "orders").Replace
			stop, run := entry.code("weir stop"), entry.code("weir run")
			if storeInKafka {
				u.set("checkpoint.store", "kafka://checkpoints")
				stop += " " + entry.code("--savepoint")
				run += " " + entry.code("--from-savepoint")
			}
			u.begin()
			u.run(ours(stop))
			u.ends(u.job, 0)

			// The mirror lacks the first order, so its offsets differ.
			u.order("ann", 1)
			target.CreateExactTopic("orders", 1)
			target.Produce("orders", u.kafka.ReadCommitted("orders")[1:]...)
			target.CommitGroupOffsets("shop", kafkatest.GroupOffset{Topic: "orders", Offset: 1})
			u.kafka = target

			u.run(ours(entry.code("weir topics create")))
			u.job = u.start(u.refused(ours(run)).says("--seek=orders=group:shop", "--accept-loss=shop-weir-ledger@").override())
			u.finish()

			entry.says("After the first checkpoint, set the new brokers")
			u.set("kafka.brokers", target.Brokers()[0])
			u.restart()
			u.finishHealthy()
		})
	}
}

func TestResettingAndRetiringAJob(t *testing.T) {
	follow(t, "Reset or retire a job", func(u *user, entry text) {
		u.begin()
		u.stop()
		u.save("old.sql")
		u.edit("'"+entry.code("pipeline.")+"' = 'shop'", "'pipeline.name' = 'shop-2'")
		entry.says("give it new output topics")
		u.edit("'topic' = 'totals'", "'topic' = 'totals-2'")
		u.run("weir topics create job.sql")
		u.job = u.start(runJob)
		u.awaitRows("totals-2", u.totals)

		u.run(u.refused(strings.Replace(entry.code("weir retire"), "job.sql", "old.sql", 1)).override())
		if u.kafka.TopicInfo("shop-weir-ledger") != nil || u.kafka.GroupInfo("shop") != nil {
			u.t.Error("the ledger or the group of the old job is left")
		}
		u.awaitTotals()
		u.order("ann", 1)
		u.restart()
		u.awaitRows("totals-2", u.totals)
	})
}
