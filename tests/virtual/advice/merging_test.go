package advice

import (
	"encoding/json"
	"errors"
	"maps"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/kafkatest"
)

// This file has the topics for which a job merges no changes, and the rebuild that ends that.

// mergingQueries compute totals and counts in two steps each, of which the first merges its changes.
const mergingQueries = `
CREATE TABLE counts (customer STRING PRIMARY KEY NOT ENFORCED, total BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'counts', 'key.format' = 'raw', 'value.format' = 'json');
CREATE VIEW sums AS SELECT customer, amount, SUM(amount) AS s FROM orders GROUP BY customer, amount;
CREATE VIEW numbers AS SELECT customer, amount, COUNT(*) AS n FROM orders GROUP BY amount, customer;
INSERT INTO totals SELECT customer, SUM(s) AS total FROM sums GROUP BY customer;
INSERT INTO counts SELECT customer, SUM(n) FROM numbers GROUP BY customer;`

func (u *user) mergeChanges() {
	u.kafka.CreateExactTopic("counts", 1, "cleanup.policy=compact", "min.compaction.lag.ms=259200000")
	u.edit(query, mergingQueries)
}

// awaitUnmerged waits until a running attempt has exactly the given causes, by topic.
func (u *user) awaitUnmerged(want map[string]string) {
	u.t.Helper()
	u.await(func() error {
		var s jobstatus.Status
		output := u.awaitOutput("weir status job.sql --output json", "{").words
		must(u.t, json.Unmarshal([]byte(output), &s))
		got := map[string]string{}
		for _, topic := range s.Unmerged {
			got[topic.Topic] = topic.Cause
		}
		if c := s.Checkpoints.Committed; c == nil || s.State != "running" || !maps.Equal(got, want) {
			return errors.New("the status is " + output)
		}
		return nil
	})
}

// resumeMerging runs the rebuild that the status advises.
func (u *user) resumeMerging(flags string) {
	u.t.Helper()
	also := u.awaitOutput("weir status job.sql --verbose", "off for").find(`weir rebuild (--also \w+)`)
	u.repair("weir rebuild job.sql " + also + flags)
	u.awaitUnmerged(nil)
}

func TestMergingResumesWhenTheRowsOfAnotherJobAreCorrected(t *testing.T) {
	asUser(t, func(u *user) {
		u.mergeChanges()
		u.kafka.Produce("counts", kafkatest.Record{Key: []byte("eve"), Value: []byte(`{"customer":"eve","total":1}`)})
		u.begin()
		u.awaitUnmerged(map[string]string{"counts": "earlier_records"})
		u.run("weir savepoint create job.sql before")

		u.repair("weir rebuild job.sql --also totals")
		u.restart()
		u.awaitUnmerged(map[string]string{"counts": "earlier_records"})
		u.run("weir plan job.sql --against checkpoint").says("counts: it had records before")

		u.resumeMerging(" --accept=other-writers")
		u.awaitRows("counts", map[string]int{"ann": 1, "bob": 1})
		u.restart()
		u.awaitUnmerged(nil)

		// The savepoint is from the time of the other job's row.
		u.repair("weir rebuild job.sql --from before --also counts --accept=later-repair")
		u.awaitUnmerged(map[string]string{"counts": "savepoint"})
	})
}

// A new cluster leaves such records if an instance joins before the first commit.
func TestAbortedRecordsDoNotEndMerging(t *testing.T) {
	asUser(t, func(u *user) {
		u.mergeChanges()
		row := kafkatest.Record{Key: []byte("eve"), Value: []byte(`{"customer":"eve","total":1}`)}
		u.kafka.Transactional("former").Begin().Write("counts", row).Abort()
		u.begin()
		u.awaitUnmerged(nil)
	})
}

func TestDroppedStateEndsMergingOnlyForItsTopic(t *testing.T) {
	asUser(t, func(u *user) {
		u.mergeChanges()
		u.begin()
		u.awaitUnmerged(nil)

		id := u.refusedEdit("GROUP BY amount, customer", "GROUP BY amount, amount + 1, customer").find(`=\S+(@\w+)`)
		flags := " --drop-state=numbers" + id + " --drop-state=counts" + id
		u.run("weir plan job.sql --against checkpoint" + flags).says("counts: an edit has dropped state")
		u.job = u.start(runJob + flags)
		u.awaitOwnCommit()
		u.restart()
		u.awaitUnmerged(map[string]string{"counts": "dropped_state"})
		u.resumeMerging("")
	})
}

func TestMergingResumesAfterARollback(t *testing.T) {
	asUser(t, func(u *user) {
		u.mergeChanges()
		u.begin()
		u.edit("SUM(s)", "SUM(s) + 1")
		u.restart()
		u.awaitOwnCommit()
		u.order("cy", 5)

		u.edit("SUM(s) + 1", "SUM(s)")
		u.repair("weir rollback job.sql")
		u.awaitUnmerged(nil)
		u.restart()
		u.awaitUnmerged(nil)
		u.awaitTotals()
	})
}
