package life

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/process"
)

// The tests in this file let compaction remove records of the topic stock before the job reads them.

// stockRetention is the delete.retention.ms of that topic.
const stockRetention = 30 * time.Second

var (
	continueAnyway = regexp.MustCompile(`to continue anyway: weir (.*)`)
	advisedReload  = regexp.MustCompile(`run weir rebuild FILE (--reload \w+)`)
)

// compact runs the log cleaner. It first writes the rows 8 and 9, because kfake leaves the last batch of
// each partition alone.
func (j *stockJob) compact() {
	j.send("c 8", "c 9")
	j.broker.alter("stock", "delete.retention.ms", fmt.Sprint(stockRetention.Milliseconds()))
	j.broker.setPolicy("stock", "compact")
}

// loseDelete deletes the row 3, and lets its tombstone expire. The job must be down.
func (j *stockJob) loseDelete() {
	j.send("u 4", "u 4")
	j.broker.Produce("stock", kafkatest.Record{Partition: 1, Key: kafkaKey(3), Time: time.Now()})
	time.Sleep(2 * stockRetention)
	j.compact()
}

// leaveGap lets compaction remove an update that nobody needs.
func (j *stockJob) leaveGap() {
	j.send("u 4", "u 4")
	j.compact()
}

// awaitStop requires that the job exits at a gap, and returns what it has printed.
func (j *stockJob) awaitStop() string {
	j.t.Helper()
	stopped := j.instance.running
	time.Sleep(20 * time.Second)
	said := stopped.Stderr.String()
	if !stopped.Ended() || stopped.Wait() != statusRefused || !strings.Contains(said, "rows that were deleted") {
		j.t.Fatalf("the job has not stopped at the gap:\n%s", stopped.Stderr.Tail())
	}
	j.instance.running = nil
	return said
}

// continueAnyway starts the job with the command in its last output.
func (j *stockJob) continueAnyway(said string) {
	args := strings.Fields(strings.ReplaceAll(continueAnyway.FindStringSubmatch(said)[1], "'", ""))
	j.instance.running = process.Start(j.t, j.job.log, args...)
}

// repairAsAdvised follows the output of a job that has stopped after loseDelete.
func (j *stockJob) repairAsAdvised(said, flags string) {
	j.t.Helper()
	j.continueAnyway(said)
	j.awaitRows(1, 2, 3, 4, 5, 6, 8, 9)
	j.awaitVerdict(time.Minute, jobstatus.VerdictDamaged, "weir rebuild FILE --reload stock")
	j.expect(0, "rebuild "+advisedReload.FindStringSubmatch(said)[1]+flags)
	j.awaitRows(1, 2, 4, 5, 6, 8, 9)

	j.job.stop(j.instance)
	j.start()
	j.awaitVerdict(eventMemory+watchInterval, jobstatus.VerdictHealthy)
	j.expect(0, "verify")
}

func TestAJobStopsWhereATombstoneMayHaveExpired(t *testing.T) {
	for name, with := range map[string]func(*testing.T, func(*stockJob)){"debezium": withStock, "upsert": withFlatStock} {
		for _, flags := range []string{"", " --in-job"} {
			t.Run(name+flags, func(t *testing.T) {
				with(t, func(j *stockJob) {
					j.job.stop(j.instance)
					j.loseDelete()
					j.expect(statusRefused, "upgrade --dry-run", "rows that were deleted", "--accept-loss=stock")

					j.start()
					j.awaitStop()
					j.expect(statusRefused, "rebuild --reload stock", "the job has not read that far yet")
					j.start()
					j.repairAsAdvised(j.awaitStop(), flags)
				})
			})
		}
	}
}

func TestARunningJobStopsAtAGapAfterALongLag(t *testing.T) {
	withFlatStock(t, func(j *stockJob) {
		j.compact()
		j.job.stop(j.instance)
		j.start()
		j.awaitRows(1, 2, 3, 4, 5, 6, 8, 9)

		var isCutOff atomic.Bool
		isCutOff.Store(true)
		id := j.broker.TopicInfo("stock").TopicID
		isStock := func(t kmsg.FetchRequestTopic) bool { return t.Topic == "stock" || t.TopicID == id }
		j.broker.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
			j.broker.KeepControl()
			if isCutOff.Load() && slices.ContainsFunc(r.(*kmsg.FetchRequest).Topics, isStock) {
				return nil, io.EOF, true
			}
			return nil, nil, false
		})
		time.Sleep(time.Second) // the last fetch ends
		j.loseDelete()
		isCutOff.Store(false)
		j.repairAsAdvised(j.awaitStop(), "")
	})
}

func TestVerifyPrintsTheReloadAfterAnAcceptedGap(t *testing.T) {
	withFlatStock(t, func(j *stockJob) {
		j.job.stop(j.instance)
		j.loseDelete()
		j.start()
		j.continueAnyway(j.awaitStop())
		j.awaitRows(1, 2, 3, 4, 5, 6, 8, 9)

		j.follow(j.expect(statusDiffers, "verify", "extra: key"))
		j.awaitRows(1, 2, 4, 5, 6, 8, 9)
	})
}

func TestAnOldSavepointStopsAtAGap(t *testing.T) {
	withFlatStock(t, func(j *stockJob) {
		j.job.stop(j.instance)
		create := process.Start(j.t, j.job.log, "savepoint", "create", j.file, "old", "--state-dir", j.t.TempDir())
		if create.Wait() != 0 {
			j.t.Fatal(create.Stderr.Tail())
		}
		j.loseDelete()
		j.start("--from-savepoint=old")
		j.repairAsAdvised(j.awaitStop(), "")
	})
}

// The stored rows of a rebuild have the same gap ahead of them as the job.
func TestARebuildFromStoredRowsPassesNoGap(t *testing.T) {
	withFlatStock(t, func(j *stockJob) {
		j.job.stop(j.instance)
		j.loseDelete()
		j.weir("rebuild", "commands", "--stored-rows=stock", "--in-job", "--yes")
		time.Sleep(time.Minute)
		j.start()
		j.awaitStop()
	})
}

func TestASoundJobDoesNotStopAtAGap(t *testing.T) {
	for name, meetGap := range map[string]func(*stockJob){
		"after a short stop": func(j *stockJob) {
			time.Sleep(2 * stockRetention)
			j.job.stop(j.instance)
			j.leaveGap()
			j.start()
		},
		"after the crash of an idle job": func(j *stockJob) {
			j.compact()
			j.job.stop(j.instance)
			j.job.set("weir.checkpoint.idle_interval", "1h")
			j.job.set("weir.kafka.transaction_timeout", "15m")
			must(j.t, os.WriteFile(j.file, []byte(j.job.settings+flatStockScript()), 0o600))
			j.start()
			time.Sleep(2 * stockRetention)
			j.job.kill(j.instance)
			j.leaveGap()
			j.start()
		},
		"after a long stop with transactions": func(j *stockJob) {
			j.compact()
			j.awaitRows(1, 2, 3, 4, 5, 6, 8, 9)
			j.job.stop(j.instance)
			producer := j.broker.Transactional("other")
			producer.Begin().Write("stock", kafkatest.Record{Key: kafkaKey(4)}).Abort()
			producer.Begin().Write("stock", kafkatest.Record{Key: kafkaKey(4), Value: asPlainRow("", "", 4)}).Commit()
			time.Sleep(2 * stockRetention)
			j.start()
		},
		"in a rebuild": func(j *stockJob) {
			j.leaveGap()
			time.Sleep(2 * stockRetention)
			j.expect(0, "rebuild")
			j.expect(0, "rebuild --in-job")
		},
		"in a rollback that has consent": func(j *stockJob) {
			j.expect(0, "rebuild")
			j.leaveGap()
			time.Sleep(2 * stockRetention)
			j.expect(statusRefused, "rollback", "--accept=lost-history")
			j.expect(0, "rollback --accept=lost-history")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFlatStock(t, func(j *stockJob) {
				meetGap(j)
				j.send("c 10", "c 11")
				j.awaitRows(1, 2, 3, 4, 5, 6, 8, 9, 10, 11)
				j.awaitVerdict(eventMemory+watchInterval, jobstatus.VerdictHealthy)
			})
		})
	}
}

// withEmptyStock is withScript for a job that has not been started, and a topic without records.
func withEmptyStock(t *testing.T, script string, test func(*stockJob)) {
	virtual.Test(t, func(t *testing.T) { test(newStockJob(t, script, asPlainRow)) })
}

func TestATableWithoutRowsDoesNotStopAtAGap(t *testing.T) {
	for _, hasRun := range []bool{false, true} {
		withEmptyStock(t, flatStockScript(), func(j *stockJob) {
			if hasRun {
				j.start()
				time.Sleep(10 * time.Second)
				j.job.stop(j.instance)
			}
			j.send("c 1", "c 2", "c 3")
			j.loseDelete()
			j.start()
			j.awaitRows(1, 2, 4, 8, 9)
			j.awaitVerdict(time.Minute, jobstatus.VerdictHealthy)
		})
	}
}

// denySettings refuses each request for the settings of the topic stock.
func (j *stockJob) denySettings() {
	j.broker.ControlKey(int16(kmsg.DescribeConfigs), func(r kmsg.Request) (kmsg.Response, error, bool) {
		j.broker.KeepControl()
		request := r.(*kmsg.DescribeConfigsRequest)
		if len(request.Resources) != 1 || request.Resources[0].ResourceName != "stock" {
			return nil, nil, false
		}
		response := request.ResponseKind().(*kmsg.DescribeConfigsResponse)
		response.Resources = []kmsg.DescribeConfigsResponseResource{{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "stock", ErrorCode: kerr.TopicAuthorizationFailed.Code,
		}}
		return response, nil, true
	})
}

func TestAGapIsDamageIfTheRetentionIsUnknown(t *testing.T) {
	withEmptyStock(t, flatStockScript(), func(j *stockJob) {
		j.denySettings()
		j.send("c 1", "c 2", "c 3", "c 5", "c 6")
		j.leaveGap()
		j.start()
		j.awaitRows(1, 2, 3, 4, 5, 6, 8, 9)
		j.awaitVerdict(time.Minute, jobstatus.VerdictHealthy)

		j.job.stop(j.instance)
		j.loseDelete()
		j.start()
		j.awaitVerdict(time.Minute, jobstatus.VerdictDamaged, "cannot tell how long", "weir rebuild FILE --reload stock")
		j.expect(0, "rebuild --reload stock")
		j.awaitRows(1, 2, 4, 5, 6, 8, 9)
		j.awaitVerdict(eventMemory+watchInterval, jobstatus.VerdictHealthy)
	})
}

func TestAGapInAStreamIsDamageUnlessItPrecedesTheJob(t *testing.T) {
	const script = `SET 'table.exec.state.ttl' = '0';
CREATE TABLE stock (id INT, a INT) WITH ('connector' = 'kafka', 'topic' = 'stock', 'format' = 'json');
CREATE TABLE copied (id INT PRIMARY KEY NOT ENFORCED, a BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'copied', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO copied SELECT id, COUNT(*) FROM stock GROUP BY id;`
	withEmptyStock(t, script, func(j *stockJob) {
		j.send("c 1", "c 2")
		j.leaveGap()
		j.start()
		j.awaitRows(1, 2, 4, 8, 9)
		j.awaitVerdict(time.Minute, jobstatus.VerdictHealthy)

		j.job.stop(j.instance)
		j.leaveGap()
		j.start()
		j.awaitVerdict(time.Minute, jobstatus.VerdictDamaged, "source stock may lack records")
	})
}

func TestAGapInTheTableOfATemporalJoinIsDamage(t *testing.T) {
	const script = `CREATE TABLE stock (id INT PRIMARY KEY NOT ENFORCED, a INT,
  at_time TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', WATERMARK FOR at_time AS at_time)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'stock', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE sales (id INT, at_time TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', WATERMARK FOR at_time AS at_time)
  WITH ('connector' = 'kafka', 'topic' = 'sales', 'format' = 'json');
CREATE TABLE copied (id INT, a INT) WITH ('connector' = 'kafka', 'topic' = 'copied', 'format' = 'json');
INSERT INTO copied SELECT s.id, k.a FROM sales s JOIN stock FOR SYSTEM_TIME AS OF s.at_time k ON s.id = k.id;`
	withEmptyStock(t, script, func(j *stockJob) {
		j.broker.CreateExactTopic("sales", partitions)
		j.send("c 1", "c 2")
		j.leaveGap()
		j.start()
		time.Sleep(10 * time.Second)
		j.awaitVerdict(time.Minute, jobstatus.VerdictHealthy)

		j.job.stop(j.instance)
		j.leaveGap()
		j.start()
		j.awaitVerdict(time.Minute, jobstatus.VerdictDamaged, "source stock may lack records")
	})
}

func TestAGapInAKeyedCopyIsDamageOnlyAfterTheRetention(t *testing.T) {
	const pipeline = `version: 1
job: %s
kafka: {brokers: [%q]}
checkpoint: {store: %q}
sources: {stock: {topic: stock, format: json}}
sinks: {copied: {from: stock, topic: copied, emit: on_checkpoint}}
`
	withEmptyStock(t, "", func(j *stockJob) {
		j.file = filepath.Join(t.TempDir(), "pipeline.yaml")
		text := fmt.Appendf(nil, pipeline, jobName, j.broker.Brokers()[0], "file://"+filepath.Join(j.job.dir, "checkpoints"))
		must(j.t, os.WriteFile(j.file, text, 0o600))
		j.send("c 1", "c 2", "c 3")
		j.start()
		j.awaitRows(1, 2, 3)

		j.job.stop(j.instance)
		j.leaveGap()
		j.start()
		j.awaitRows(1, 2, 3, 4, 8, 9)
		j.awaitVerdict(time.Minute, jobstatus.VerdictHealthy)

		j.job.stop(j.instance)
		j.loseDelete()
		j.start()
		j.awaitVerdict(time.Minute, jobstatus.VerdictDamaged, "source stock may lack records")
	})
}

func TestNoReloadIsAdvisedForATopicThatKafkaTrims(t *testing.T) {
	withFlatStock(t, func(j *stockJob) {
		const advice = "To delete those rows, write the tombstones of the deleted rows again"
		j.job.stop(j.instance)
		j.loseDelete()
		j.broker.alterPolicy("stock", "compact,delete")
		j.expect(statusRefused, "upgrade --dry-run", advice)

		j.start()
		said := j.awaitStop()
		if !strings.Contains(said, advice) {
			j.t.Fatal(said)
		}
		j.broker.Produce("stock", kafkatest.Record{Partition: 1, Key: kafkaKey(3), Time: time.Now()})
		j.continueAnyway(said)
		j.awaitRows(1, 2, 4, 5, 6, 8, 9)
	})
}
