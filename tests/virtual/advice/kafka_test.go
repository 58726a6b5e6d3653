package advice

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/internal/provider"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// This file has the entries whose trouble is in the brokers or in another client.

// fail makes the broker answer a kind of request with an error. topic may be empty.
func (u *user) fail(key kmsg.Key, topic string, err *kerr.Error) *kfake.FaultHandle {
	return u.kafka.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Topic: topic, Err: err, Count: -1})
}

// administer sends a request as Kafka's command-line tools do.
func (u *user) administer(request kmsg.Request) {
	client, err := kgo.NewClient(kgo.SeedBrokers(u.kafka.Brokers()...), kgo.Dialer(virtual.NetworkOf(u.t).Dial),
		kgo.DisableClientMetrics())
	must(u.t, err)
	defer client.Close()
	_, err = client.Request(u.t.Context(), request)
	must(u.t, err)
}

func (u *user) configure(topic, key, value string) {
	u.administer(&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}},
	}}})
}

// trim deletes all orders, as retention does.
func (u *user) trim() {
	must(u.t, u.kafka.DeleteRecords("orders", 0, u.kafka.PartitionInfo("orders", 0).HighWatermark))
}

func TestACheckpointThatWaitsForKafka(t *testing.T) {
	follow(t, "Checkpoints do not complete", func(u *user, entry text) {
		u.begin()
		fault := u.fail(kmsg.EndTxn, "", kerr.CoordinatorLoadInProgress)
		u.order("ann", 1)
		phase := entry.find("`(\\w+)` \\| Kafka \\|")
		status := u.awaitOutput(entry.code("weir status")+" job.sql", "in the phase "+phase)
		status.says(entry.find("Kafka \\| The `(\\w+)` line"), kerr.CoordinatorLoadInProgress.Message)

		fault.Remove()
		u.finishHealthy()
	})
}

func TestADeletedOutputTopic(t *testing.T) {
	follow(t, "An output topic takes no results", func(u *user, entry text) {
		u.begin()
		u.kafka.Endpoint.DeleteTopic("totals")
		u.order("ann", 1)
		u.awaitStatus(entry.code("UNKNOWN_TOPIC"))

		u.run(entry.code("weir topics create"))
		u.job = u.start(u.ends(u.job, statusDecide).override())
		u.finishHealthy()
	})
}

func TestAnOutputTopicWithTooFewReplicas(t *testing.T) {
	follow(t, "An output topic takes no results", func(u *user, entry text) {
		u.begin()
		fault := u.fail(kmsg.Produce, "totals", kerr.NotEnoughReplicas)
		u.order("ann", 1)
		u.awaitStatus(entry.code("NOT_ENOUGH_REPLICAS")).says("Topic totals")

		entry.says("Bring the brokers of that partition back")
		fault.Remove()
		u.finishHealthy()
	})
}

func TestABrokerThatClosesTheConnectionAtALargeRequest(t *testing.T) {
	follow(t, "An output topic takes no results", func(u *user, entry text) {
		const limit = 4096
		kafka, _ := provider.Start(u.t, provider.Rules{ProduceBytes: limit}, kfake.NumBrokers(1))
		u.connect(kafka)
		u.logIn("secret")
		u.set("kafka.compression", "none")
		for n := range 50 {
			u.order(fmt.Sprintf("%0200d", n), n)
		}
		u.job = u.start(runJob)
		u.awaitStatus("Topic totals has taken no results")

		u.set(entry.code("kafka.max_"), strconv.Itoa(limit))
		u.restart()
		u.finishHealthy()
	})
}

func TestAnOpenTransactionInTheInput(t *testing.T) {
	follow(t, "Input waits, and results do not come", func(u *user, entry text) {
		u.begin()
		open := kafkatest.Record{Value: []byte(`{"customer":"eve","amount":5}`)}
		txn := u.kafka.Transactional("upstream").Begin().Write("orders", open)
		u.order("ann", 1)
		u.awaitStatus("for an open transaction")

		entry.says("let it commit or abort", "the brokers abort the transaction at its timeout")
		txn.Commit()
		u.totals["eve"] = 5
		u.finishHealthy()

		txn.Begin().Write("orders", open) // its producer is dead
		u.order("ann", 2)
		u.finishHealthy()
	})
}

func TestASourceWithoutALeader(t *testing.T) {
	follow(t, "A source is unavailable", func(u *user, entry text) {
		u.begin()
		fault := u.fail(kmsg.Fetch, "orders", kerr.NotLeaderForPartition)
		u.order("ann", 1)
		u.awaitStatus("Partition 0 of orders has been unavailable").says("NOT_LEADER_OR_FOLLOWER")

		entry.says("has a leader", "The job then continues by itself")
		fault.Remove()
		u.finishHealthy()
	})
}

// logIn gives the job a file with a password.
func (u *user) logIn(password string) {
	u.replacePassword(password)
	u.set("kafka.sasl.mechanism", "PLAIN")
	u.set("kafka.sasl.username", "shop")
	u.set("kafka.sasl.password_file", "password")
}

func (u *user) replacePassword(password string) {
	u.write("password.new", password)
	must(u.t, os.Rename("password.new", "password"))
}

// requirePassword makes the broker check each login, which lasts ten seconds. The test's own clients
// need none.
func (u *user) requirePassword(first string) *atomic.Value {
	var password atomic.Value
	password.Store(first)
	u.kafka.Control(func(request kmsg.Request) (kmsg.Response, error, bool) {
		u.kafka.KeepControl()
		switch r := request.(type) {
		case *kmsg.SASLHandshakeRequest:
			return &kmsg.SASLHandshakeResponse{Version: r.Version, SupportedMechanisms: []string{"PLAIN"}}, nil, true
		case *kmsg.SASLAuthenticateRequest:
			response := &kmsg.SASLAuthenticateResponse{Version: r.Version, SessionLifetimeMillis: 10_000}
			if !strings.HasSuffix(string(r.SASLAuthBytes), fmt.Sprint("\x00", password.Load())) {
				response.ErrorCode, response.ErrorMessage = kerr.SaslAuthenticationFailed.Code, new("wrong password")
			}
			return response, nil, true
		}
		return nil, nil, false
	})
	return &password
}

func TestAChangedPassword(t *testing.T) {
	follow(t, "A login is refused", func(u *user, entry text) {
		password := u.requirePassword("first")
		u.logIn("first")
		u.begin()
		password.Store("second")
		u.awaitStatus("has not been able to log in").says("wrong password")
		u.order("ann", 1)

		entry.says("write the new one to its [file]")
		u.replacePassword("second")
		u.finishHealthy()
	})
}

func TestAnEmptyPasswordFile(t *testing.T) {
	follow(t, "A certificate or secret needs attention", func(u *user, entry text) {
		password := u.requirePassword("first")
		u.logIn("first")
		u.begin()
		u.replacePassword("")
		status := "weir status --address " + u.settings["http.listen"]
		u.awaitOutput(status, "keeps its last good content").says("password_file")
		u.finish()

		entry.says("replace that file", "needs no restart")
		u.replacePassword("second")
		password.Store("second")
		time.Sleep(time.Minute) // all sessions have ended
		u.finishHealthy()
	})
}

func TestInputThatExpiresDuringAnOutage(t *testing.T) {
	testrun.Slow(t)
	follow(t, "Input is about to expire", func(u *user, entry text) {
		const retention = 90 * time.Second
		u.configure("orders", "retention.ms", fmt.Sprint(retention.Milliseconds()))
		u.begin()
		fault := u.fail(kmsg.Produce, "totals", kerr.NotEnoughReplicas)
		u.order("ann", 1)
		u.awaitStatus("is about to delete records")

		u.configure("orders", entry.find(`--add-config ([\w.]+)=`), entry.find(`--add-config [\w.]+=(\d+)`))
		u.job.Kill()
		time.Sleep(retention)
		u.kafka.ApplyRetention()
		fault.Remove()
		u.job = u.start(runJob)
		u.finishHealthy()
	})
}

// awaitOffsets waits until a group is at the end of the orders.
func (u *user) awaitOffsets(group string) {
	u.t.Helper()
	u.await(func() error {
		offsets := u.kafka.GroupOffsets(group)
		if len(offsets) != 1 || offsets[0].Offset != u.kafka.PartitionInfo("orders", 0).HighWatermark {
			return fmt.Errorf("the group %s has the offsets %v", group, offsets)
		}
		return nil
	})
}

func TestAGroupThatAnotherApplicationUses(t *testing.T) {
	follow(t, "The consumer group's offsets do not move", func(u *user, entry text) {
		u.kafka.JoinGroup("shop", "orders")
		u.begin()
		u.awaitStatus("does not publish its offsets")

		u.set(entry.code("kafka."), "shop-offsets")
		u.restart()
		u.finishHealthy()
		u.awaitOffsets("shop-offsets")
	})
}

func TestAGroupWhoseOffsetsWereReset(t *testing.T) {
	follow(t, "The consumer group's offsets do not move", func(u *user, entry text) {
		u.begin()
		u.stop()
		u.kafka.CommitGroupOffsets("shop", kafkatest.GroupOffset{Topic: "orders"})
		u.job = u.start(runJob)
		u.awaitStatus("does not publish its offsets")

		entry.says("delete the group and restart the job")
		u.administer(&kmsg.DeleteGroupsRequest{Groups: []string{"shop"}})
		u.restart()
		u.finishHealthy()
		u.awaitOffsets("shop")
	})
}

// killInTransaction kills the job after it has written a result that it has not committed.
func (u *user) killInTransaction() {
	u.set("checkpoint.interval", "10s")
	u.begin()
	written := len(u.kafka.ReadAll("totals"))
	u.order("ann", 1)
	u.await(func() error {
		if len(u.kafka.ReadAll("totals")) == written {
			return errors.New("the result is not written")
		}
		return nil
	})
	u.job.Kill()
	if o := u.kafka.Offsets("totals")[0]; o.LastStable == o.High {
		u.t.Fatal("no transaction is open")
	}
}

func TestTheOpenTransactionOfAKilledJob(t *testing.T) {
	follow(t, "Consumers of the output are stuck", func(u *user, entry text) {
		u.killInTransaction()
		u.run(entry.code("weir txn list")).says("Ongoing", "weir txn abort")

		entry.says("Both commands are safe to try")
		u.refused(entry.code("weir txn commit"))
		u.edit("'shop'", "'renamed'")
		u.run(entry.code("weir txn abort") + " " + entry.find(`add (--\w+) OLD_NAME`) + " shop")
		if o := u.kafka.Offsets("totals")[0]; o.LastStable != o.High || u.rows("totals")["ann"] != 10 {
			u.t.Fatalf("consumers stop at %+v, with the rows %v", o, u.rows("totals"))
		}

		u.edit("'renamed'", "'shop'")
		u.job = u.start(runJob)
		u.finish()
	})
}

func TestAConsumerThatReadsAbortedResults(t *testing.T) {
	follow(t, "Consumers see duplicates, or nothing", func(u *user, entry text) {
		u.killInTransaction()
		u.job = u.start(runJob)
		u.finish()

		copies := func(records []kafkatest.Record) (n int) {
			for _, r := range records {
				n += strings.Count(string(r.Value), `"total":11}`)
			}
			return n
		}
		entry.says("isolation.level=read_committed")
		if all, committed := copies(u.kafka.ReadAll("totals")), copies(u.kafka.ReadCommitted("totals")); all != 2 ||
			committed != 1 {
			u.t.Errorf("a result has %d copies, and %d are committed", all, committed)
		}
	})
}
