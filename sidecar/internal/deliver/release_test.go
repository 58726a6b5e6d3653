package deliver

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
)

// Compaction leaves only the last balances of the two accounts, so the early checkpoints are incomplete.
func TestACompactedBacklogIsWrittenWhole(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newTableJob(t, maxQueuedBytes)
		j.group.readers[0].Batch = 1
		j.commit(true, update(0, "first 0", "0"), update(1, "first 1", "0")) // keeps the start of the log in place
		for n := range 10 {
			value := fmt.Sprint(n)
			j.commit(true, update(0, "a", value), update(1, "b", value), update(2, "transfer "+value, value))
		}
		j.kafka.Compact()
		j.startReader()
		j.wantRowsAfter(5*time.Second, j.rows)
		j.wantWhole()
	})
}

func TestAnotherProducerSplitsNoCheckpointOfALongInterval(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := startTableJob(t, maxQueuedBytes)
		j.kafka.Produce("out", update(1, "foreign", "1"))
		j.rows["foreign"] = "1"
		time.Sleep(2 * unsettledPatience)
		j.commit(true, j.updates(9, 9)...)
		j.wantRowsAfter(time.Second, j.rows)
		j.wantWhole()
	})
}

func TestTheResultsOfTheJobAskForNoCheckpoint(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := startTableJob(t, maxQueuedBytes)
		for range 10 {
			j.commit(true, j.updates(9, 9)...)
			j.wantRowsAfter(time.Second, j.rows)
		}
		if len(j.group.acknowledged) > 0 {
			t.Error("the reader has asked for a checkpoint")
		}
	})
}

func TestACheckpointWaitsIfNoPartitionCouldGoOn(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := startTableJob(t, maxQueuedBytes)
		var others []*kafkatest.Txn
		for p := range int32(2) {
			others = append(others, j.kafka.Transactional(fmt.Sprint("other", p)).Begin().Write("out", update(p, "x", "1")))
		}
		j.commit(true, update(0, "a", "1"), update(1, "b", "1"))
		time.Sleep(4 * blockedPatience)
		for _, other := range others {
			other.Abort()
			time.Sleep(time.Second)
		}
		j.wantRowsAfter(time.Second, j.rows)
		j.wantWhole()
	})
}

// The last fetch of a busy partition usually ends at an open transaction. That says nothing about the
// reason for a later delay.
func TestASlowBrokerIsNotTakenForAnOpenTransaction(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newTableJob(t, maxQueuedBytes)
		for p := range int32(tablePartitions) {
			if err := j.kafka.MoveTopicPartition("out", p, p); err != nil {
				t.Fatal(err)
			}
		}
		j.startReader()
		other := j.kafka.Transactional("other").Begin().Write("out", update(1, "x", "1"))
		time.Sleep(3 * blockedPoll)

		slowUntil := time.Now().Add(2 * blockedPatience)
		j.kafka.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
			if pause := time.Until(slowUntil); j.kafka.CurrentNode() == 1 && pause > 0 {
				j.kafka.SleepControl(func() { time.Sleep(pause) })
			}
			return nil, nil, false
		})
		time.Sleep(2 * fetchWait)
		other.Abort()
		j.commit(true, update(0, "a", "1"), update(1, "b", "1"))
		j.wantRowsAfter(3*blockedPatience, j.rows)
		j.wantWhole()
	})
}

// Checkpoints have the end offsets only of a topic with upserts.
func TestATableWaitsOnlyForCutsThatCheckpointsHave(t *testing.T) {
	for second, want := range map[string]bool{"{from: in, topic: out}": false, "{from: in, topic: other}": true} {
		c, err := config.Parse("p.yaml", []byte(`{version: 1, job: j, sources: {in: {topic: in, format: json}},
  sinks: {s: {from: in, topic: out, postgres: {url: "postgres://db.invalid/d", table: t, key: [id]}},
    second: `+second+`}}`), nil)
		if err != nil {
			t.Fatal(err)
		}
		isWhole, hasEnds := topology.DeliversWhole(c.Graph, "out"), topology.UseOf(c.Graph, "out").Upserts
		if isWhole != want || hasEnds != want {
			t.Errorf("beside %s, the table waits for cuts: %t, and the topic has them: %t", second, isWhole, hasEnds)
		}
	}
}
