package cli

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
)

const (
	sumOfAll   = "INSERT INTO totals SELECT k, SUM(amount) FROM orders WHERE amount < 100 GROUP BY k;\n"
	sumOfSmall = "INSERT INTO totals SELECT k, SUM(amount) FROM orders WHERE amount < 50 GROUP BY k;\n"
	copySales  = "INSERT INTO sales SELECT k, id FROM orders;\n"
	tumble     = "TABLE(TUMBLE(TABLE orders, DESCRIPTOR(ts), INTERVAL '2' SECOND))"
	sumSales   = "INSERT INTO sales SELECT k, SUM(id) FROM " + tumble + " GROUP BY k, window_start, window_end;\n"
)

func oneOf(random *rand.Rand, texts ...string) string { return texts[random.IntN(len(texts))] }

// randomTotals returns a statement for the upsert topic. Equal forms give similar statements.
func randomTotals(random *rand.Rand, form int) string {
	forms := []string{
		"SELECT k, @sum FROM orders WHERE @if GROUP BY k",
		"SELECT k || CAST(window_start AS STRING), @sum FROM " + tumble + " WHERE @if GROUP BY k, window_start, window_end",
		"SELECT /*+ STATE_TTL('orders' = '5 s') */ k, @sum FROM orders WHERE @if GROUP BY k",
		"SELECT CAST(n AS STRING), COUNT(*) FROM (SELECT k, @sum AS n FROM orders WHERE @if GROUP BY k) GROUP BY 1",
		"SELECT CAST(id AS STRING), amount FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY amount, id) AS place " +
			"FROM orders WHERE @if) WHERE place <= 2",
		"SELECT k, @sum FROM orders JOIN (SELECT id AS other FROM orders) ON amount = other WHERE @if GROUP BY k",
		"SELECT CAST(id AS STRING), amount FROM orders WHERE @if",
		"SELECT k, @sum FROM orders WHERE @if GROUP BY k HAVING MOD(COUNT(*), 2) = 0",
	}
	return "INSERT INTO totals " + strings.NewReplacer(
		"@sum", oneOf(random, "SUM(amount)", "SUM(amount)", "COUNT(*)", "MAX(amount)"),
		"@if", fmt.Sprintf(oneOf(random, "amount > %d", "MOD(id, 40) <> %d", "k < 'k%d'"), 20+random.IntN(20)),
	).Replace(forms[form%len(forms)]) + ";\n"
}

func salesOf(seed int) string {
	forms := []string{
		"INSERT INTO sales SELECT k, SUM(id) OVER (PARTITION BY k ORDER BY ts) FROM orders;\n",
		"INSERT INTO sales SELECT a.k, a.id * 10000 + COALESCE(b.id, 0) FROM orders a LEFT JOIN orders b " +
			"ON a.k = b.k AND b.ts BETWEEN a.ts + INTERVAL '1' SECOND AND a.ts + INTERVAL '3' SECOND;\n",
		sumSales, copySales, sumSales,
	}
	return forms[seed%len(forms)]
}

// WEIR_SEEDS sets the number of seeds.
func TestRandomRebuildsEqualAFreshRun(t *testing.T) {
	t.Parallel()
	for seed := range int(testrun.Seeds(t, 4)) {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			rebuildAtRandom(t, kafkatest.Fake(t, kfake.NumBrokers(1)).Endpoint, seed)
		})
	}
}

func rebuildAtRandom(t *testing.T, e *kafkatest.Endpoint, seed int) {
	r := newRepairRig(t, e, uint64(seed))
	r.idles = seed%3 == 1
	sales := salesOf(seed)
	former := randomTotals(r.random, seed+r.random.IntN(2)*r.random.IntN(8)) + sales
	edited := former
	for edited == former {
		edited = randomTotals(r.random, seed) + sales
	}
	t.Logf("from:\n%sto:\n%s", former, edited)
	before, after := r.script(former), r.script(edited)

	r.orderAtRandom(300)
	r.run(before)
	r.await("results", func(got results) bool { return len(got.totals) > 0 && len(got.sales) > 0 })
	hasTraffic := seed%2 == 0
	if hasTraffic {
		r.orderAtRandom(100)
	} else {
		r.awaitInput(before)
	}
	r.interruptAhead(after, []string{beginsAhead, storesAhead}[seed%2])
	r.meanwhile = func() { // 100 orders cause another round, and 20 are left to the job
		if hasTraffic {
			r.orderAtRandom([]int{100, 20}[seed/2%2])
			r.awaitInput(before)
		}
	}
	r.requestAndLeave(after)
	r.runUntil(before, "pausing")
	r.run(before)

	finish := r.roll("rebuild", after, "--yes", "--accept=timing")
	paused := r.resultsOf(r.job)
	if hasTraffic {
		r.orderAtRandom(100)
	}
	r.runWithKills(after)
	finish()
	r.wantLogged(adopted)
	if !hasTraffic {
		r.wantOnlyDifferences(paused)
	}

	r.orderAtRandom(20)
	r.wantFreshResults(edited)
}

// deployWrongSums leaves a job whose upgrade has changed the row quiet, and has added the row wrong.
func (r *repairRig) deployWrongSums() (good string) {
	good, bad := r.script(sumOfSmall), r.script(sumOfAll)
	for _, key := range []string{"quiet", "busy", "right", "old"} {
		r.order(key, 10)
	}
	r.run(good)
	r.awaitTotals("quiet=10 busy=10 right=10 old=10")

	finish := r.roll("upgrade", bad)
	r.run(bad)
	finish()
	for _, key := range []string{"quiet", "busy", "wrong"} {
		r.order(key, 70)
	}
	for _, key := range []string{"busy", "busy", "right"} {
		r.order(key, 1)
	}
	r.awaitTotals("quiet=80 busy=82 right=11 old=10 wrong=70")
	return good
}

func TestARollbackCorrectsItsUpsertTopics(t *testing.T) {
	t.Parallel()
	rollBackWrongSums(t, kafkatest.Fake(t, kfake.NumBrokers(1)).Endpoint)
}

func rollBackWrongSums(t *testing.T, e *kafkatest.Endpoint) {
	r := newRepairRig(t, e, 0)
	good := r.deployWrongSums()
	r.writeForeignRow()
	before := r.awaitTotals("quiet=80 busy=82 right=11 old=10 wrong=70 theirs=5")

	r.says("v1", []string{"rollback", good, "--dry-run"}, exitFine, "only the rows that differ")
	finish := r.roll("rollback", good, "--yes")
	r.runWithKills(good)
	finish()
	r.awaitTotals("quiet=10 busy=12 right=11 old=10 theirs=5")
	r.wantOnlyDifferences(before)
	r.says("v1", []string{"rollback", good}, exitFine, "-totals 2 1", "another producer")
}

func (r *repairRig) writeForeignRow() {
	r.kafka.Produce(r.job+"-totals",
		kafkatest.Record{Partition: kafkatest.ByKey, Key: []byte("theirs"), Value: []byte(`{"k":"theirs","n":5}`)})
}

func TestARollbackReportsRowsThatCompactionHasRemoved(t *testing.T) {
	t.Parallel()
	r := newFakeRepairRig(t, 0)
	good := r.deployWrongSums()
	r.fake.Compact()

	finish := r.rollTo(exitDecide, "rollback", good, "--yes")
	r.run(good)
	finish()
	r.says("v1", []string{"rollback", good}, exitDecide, "may have lost their rows", "could not correct 2 keys")
	if rows := r.resultsOf(r.job).totals; rows["quiet"] == "" {
		t.Fatalf("a row whose earlier value is unknown was deleted: %v", rows)
	}

	r.says("v1", []string{"rebuild", good, "--yes", "--in-job"}, exitFine, "history itself", "needs no restart")
	r.awaitTotals("quiet=10 busy=12 right=11 old=10")
}

func TestARollbackNeedsNoReadOnItsOutputs(t *testing.T) {
	t.Parallel()
	r := newFakeRepairRig(t, 0)
	good := r.deployWrongSums()
	allow := denyFetches(r.fake, r.job+"-totals")

	r.says("v1", []string{"rebuild", good, "--dry-run"}, exitDecide, "ACL Read")
	r.says("v1", []string{"rollback", good, "--dry-run"}, exitFine, "Wrong rows may stay", "ACL Read")
	finish := r.roll("rollback", good, "--yes")
	r.run(good)
	finish()
	r.says("v1", []string{"rollback", good}, exitFine, "may still have wrong rows", "ACL Read")
	allow()
	r.awaitTotals("quiet=80 busy=12 right=11 old=10 wrong=70")
}

func TestARollbackKeepsTheRowsOfLostInput(t *testing.T) {
	t.Parallel()
	r := newFakeRepairRig(t, 0)
	good := r.deployWrongSums()
	r.deleteRecords(r.job+"-in", 0, 5)

	flag := offered(t, "--accept-loss=events", "rollback", good, "--yes")
	finish := r.roll("rollback", good, "--yes", flag)
	r.crash()
	r.background("processing", "run", good, "--take-over", flag)
	finish()
	r.says("v1", []string{"rollback", good}, exitFine, "3 keys have no result")
	r.awaitTotals("quiet=80 busy=11 right=11 old=10 wrong=70")
}

func denyFetches(fake *kafkatest.FakeCluster, topic string) (allow func()) {
	return failFetches(fake, topic, kerr.TopicAuthorizationFailed)
}

func failFetches(fake *kafkatest.FakeCluster, topic string, failure *kerr.Error) (allow func()) {
	var allowed atomic.Bool
	id := fake.TopicInfo(topic).TopicID
	fake.ControlKey(kmsg.Fetch.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		topics := request.(*kmsg.FetchRequest).Topics
		if allowed.Load() || len(topics) == 0 || topics[0].TopicID != id && topics[0].Topic != topic {
			return nil, nil, false
		}

		denied := kmsg.FetchResponseTopic{Topic: topic, TopicID: id}
		for _, p := range topics[0].Partitions {
			denied.Partitions = append(denied.Partitions,
				kmsg.FetchResponseTopicPartition{Partition: p.Partition, ErrorCode: failure.Code})
		}
		return &kmsg.FetchResponse{Version: request.GetVersion(), Topics: []kmsg.FetchResponseTopic{denied}}, nil, true
	})
	return func() { allowed.Store(true) }
}

func TestARebuildFromASavepoint(t *testing.T) {
	t.Parallel()
	r := newFakeRepairRig(t, 0)
	before, after := r.script(sumOfAll+copySales), r.script(sumOfSmall+copySales)
	r.order("a", 60)
	r.run(before)
	r.awaitTotals("a=60")
	r.says("v1", []string{"savepoint", "create", before, "monday"}, exitFine)
	r.order("a", 70)
	r.order("b", 70)
	r.order("c", 1)
	wrong := r.awaitTotals("a=130 b=70 c=1")

	finish := r.roll("rebuild", after, "--from=monday", "--yes")
	r.run(after)
	finish()
	r.wantLogged(adopted)
	r.order("d", 1)
	r.awaitTotals("a=60 c=1 d=1")
	r.wantOnlyDifferences(wrong)
	r.await("each sale once", func(got results) bool { return len(got.sales) == 5 })
}

func TestACanceledRebuildLeavesNoTrace(t *testing.T) {
	t.Parallel()
	r := newFakeRepairRig(t, 0)
	before, after := r.script(sumOfAll+sumSales), r.script(sumOfSmall+sumSales)
	r.orderAtRandom(200)
	r.run(before)
	r.await("results", func(got results) bool { return len(got.sales) > 0 })
	interrupt, _ := r.background("Start the roll", "rebuild", after, "--yes")
	interrupt()
	r.says("v1", []string{"upgrade", after}, exitDecide, "a rebuild is under way")
	paused := r.resultsOf(r.job)

	r.meanwhile = func() { r.says("v1", []string{"rebuild", after, "--cancel"}, exitFine, "is canceled") }
	r.runUntil(after, "replaying")
	replayed := r.awaitCommit(after, func(m *checkpoint.Manifest) bool { return m.Repair.In(checkpoint.Replaying) })
	r.awaitCommit(after, func(m *checkpoint.Manifest) bool { // by then, older checkpoints are collected
		return m.Repair.Done && m.Checkpoint > replayed.Checkpoint+20
	})
	r.says("v1", []string{"rebuild", after, "--cancel"}, exitFine, "Roll the former pipeline out")
	r.says("v1", []string{"savepoint", "create", after}, exitFailed, "is repairing its outputs")
	if written := r.resultsOf(r.job).writtenSince(paused); written > 0 {
		t.Fatalf("the replay has written %d rows", written)
	}

	r.orderAtRandom(50)
	r.run(before)
	r.wantFreshResults(sumOfAll + sumSales)
	r.awaitNoHeadStart()
}

func TestARebuildRefusesBeforeItChangesAnything(t *testing.T) {
	t.Parallel()
	r := newFakeRepairRig(t, 0)
	running := r.script(sumOfAll + sumSales)
	for _, key := range []string{"gone", "a", "a"} {
		r.order(key, 1)
	}
	r.run(running)
	r.awaitTotals("gone=1 a=2")
	refuses := func(statements string, texts ...string) {
		t.Helper()
		r.says("v1", []string{"rebuild", r.script(statements), "--yes", "--timeout=1ms"}, exitDecide, texts...)
	}

	regrouped := r.script("INSERT INTO totals SELECT UPPER(k), SUM(amount) FROM orders GROUP BY 1;" + sumSales)
	r.says("v1", []string{"upgrade", regrouped}, exitDecide, "weir rebuild FILE")
	r.says("v1", []string{"rebuild", running, "--accept=all"}, exitUsage, "lost-history")
	refuses(sumOfAll+strings.Replace(sumSales, "'2'", "'3'", 1), "a window or a watermark has changed")
	refuses("SET 'weir.checkpoint.guarantee' = 'at_least_once';"+sumOfAll, "at_least_once")
	refuses(copySales+"INSERT INTO totals SELECT k, SUM(n) FROM sales GROUP BY k;", "reads its own output")
	refuses(strings.Replace(sumOfAll, "SUM", "LAST_VALUE", 1), "--accept=timing")
	refuses(strings.Replace(sumOfAll, "100", "RAND()", 1), "--accept=timing")
	r.writeForeignRow()
	refuses(sumOfAll, "--accept=other-writers")
	r.crash()
	refuses(sumOfSmall+sumSales, "--accept=other-writers", "-sales kept")
	refuses(sumOfSmall+strings.Replace(sumSales, "SUM", "MAX", 1), "--accept=unfinished,other-writers")
	r.deleteRecords(r.job+"-in", 1, 1)
	refuses(sumOfSmall+sumSales, "--accept=other-writers,lost-history:"+r.job+"-totals", "ordinary edit")
	r.says("v1", []string{"rebuild", running, "--cancel"}, exitFine, "no rebuild request")

	r.run(running)
	consent := "--accept=other-writers,lost-history:" + r.job + "-totals"
	r.says("v1", []string{"rebuild", running, "--yes", consent}, exitFine, "2 keys have no result")
	r.awaitTotals("gone=1 a=2 theirs=5")

	r.crash()
	r.kafka.DeleteTopic(r.job + "-in")
	r.kafka.CreateExactTopic(r.job+"-in", 2)
	refuses(sumOfSmall, "was deleted or replaced")
}

func TestARebuildReportsRefusedCorrections(t *testing.T) {
	t.Parallel()
	r := newFakeRepairRig(t, 0)
	r.kafka.CreateExactTopic(r.job+"-notes", 1, "cleanup.policy=compact", "max.message.bytes=2000")
	const notes = `
CREATE TABLE lenient (k STRING, amount INT)
  WITH ('connector' = 'kafka', 'topic' = '%[1]s-in', 'format' = 'json', 'weir.on_error' = 'drop');
CREATE TABLE notes (k STRING PRIMARY KEY NOT ENFORCED, note STRING)
  WITH ('connector' = 'upsert-kafka', 'topic' = '%[1]s-notes', 'key.format' = 'raw', 'value.format' = 'json');
INSERT INTO notes SELECT k, REPEAT('x', MAX(amount) * %[2]d) FROM lenient GROUP BY k;` + sumOfAll
	before, after := r.script(fmt.Sprintf(notes, r.job, 1)), r.script(fmt.Sprintf(notes, r.job, 100))
	r.order("short", 1)
	r.order("long", 90)
	r.run(before)
	r.awaitTotals("short=1 long=90")

	var printed strings.Builder
	r.printed = &printed
	finish := r.rollTo(exitDecide, "rebuild", after, "--yes")
	r.run(after)
	finish()
	for _, want := range []string{"-notes 1 0", "1 keys stay as they are, because the topic has refused"} {
		if !strings.Contains(strings.Join(strings.Fields(printed.String()), " "), want) {
			t.Errorf("the command has not printed %q", want)
		}
	}
}

func TestARebuildWithASharedTableNeedsConsent(t *testing.T) {
	t.Parallel()
	r := newFakeRepairRig(t, 0)
	r.kafka.CreateExactTopic(r.job+"-rates", 1)
	r.kafka.CreateExactTopic(r.job+"-refunds", 1)
	tables := fmt.Sprintf(`
CREATE TABLE rates (k STRING PRIMARY KEY NOT ENFORCED, n BIGINT, ts TIMESTAMP_LTZ(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'upsert-kafka', 'topic' = '%[1]s-rates', 'key.format' = 'raw', 'value.format' = 'json');
CREATE TABLE refunds (k STRING, ts TIMESTAMP_LTZ(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = '%[1]s-refunds', 'format' = 'json');`, r.job)
	const join = "INSERT INTO sales SELECT s.k, r.n FROM %s s JOIN rates FOR SYSTEM_TIME AS OF s.ts r ON s.k = r.k;\n"
	file := r.script(tables + fmt.Sprintf(join+join, "orders", "refunds"))
	r.run(file)
	r.awaitCommit(file, func(*checkpoint.Manifest) bool { return true })

	r.says("v1", []string{"rebuild", file, "--yes", "--timeout=1ms"}, exitDecide, "table rates", "--accept=shared-table")
	r.says("v1", []string{"rebuild", file, "--yes", "--accept=shared-table"}, exitFine)
}
