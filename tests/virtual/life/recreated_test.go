package life

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/process"
)

// clicksScript has a declared view, and two upsert topics that are views without a declaration. The
// state has the rows of sums and large, and none of latest. The script takes the limits of those two.
const clicksScript = `SET 'table.exec.state.ttl' = '0';
SET 'weir.order' = 'arrival';
CREATE TABLE clicks (visitor INT, n INT) WITH ('connector' = 'kafka', 'topic' = 'clicks', 'format' = 'json');
CREATE MATERIALIZED VIEW sums WITH ('topic' = 'sums') AS
  SELECT visitor, SUM(n) AS n FROM clicks WHERE n < %d GROUP BY visitor;
CREATE TABLE large (visitor INT PRIMARY KEY NOT ENFORCED, n INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'large', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO large SELECT visitor, MAX(n) FROM clicks WHERE n < %d GROUP BY visitor HAVING MAX(n) > 10;
CREATE TABLE latest (visitor INT PRIMARY KEY NOT ENFORCED, n INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'latest', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO latest SELECT visitor, n FROM clicks;`

// acceptRecreated returns the flag that a job asks for after topics were recreated. The sources of
// the scripts have the names of their topics.
func (l *life) acceptRecreated(topics ...string) string {
	var values []string
	for _, topic := range topics {
		values = append(values, consent.Replaced(topic, l.broker.TopicInfo(topic).TopicID))
	}
	return "--accept-loss=" + strings.Join(values, ",")
}

// clicksJob is one instance with clicksScript. Its life has no reference.
type clicksJob struct {
	*life
	instance *instance
}

// withClicks runs test on a job with the limits 100, after one click of each of three visitors.
func withClicks(t *testing.T, test func(*clicksJob)) {
	virtual.Test(t, func(t *testing.T) {
		b := newBroker(t)
		b.CreateExactTopic("clicks", 1)
		for _, topic := range []string{"sums", "large", "latest"} {
			b.CreateExactTopic(topic, 2, "cleanup.policy=compact")
		}
		d := newDeployment(t, b.Brokers()[0], 1)
		j := &clicksJob{&life{t: t, broker: b, job: d}, d.instances[0]}
		for visitor := 1; visitor <= 3; visitor++ {
			j.click(visitor, 10*visitor)
		}
		j.start(100, 100)
		j.awaitRows("sums", map[int]int{1: 10, 2: 20, 3: 30})
		test(j)
	})
}

func (j *clicksJob) weir(command, stateDir string, sums, large int, flags ...string) *process.Process {
	file := filepath.Join(j.t.TempDir(), "job.sql")
	must(j.t, os.WriteFile(file, []byte(j.job.settings+fmt.Sprintf(clicksScript, sums, large)), 0o600))
	args := []string{command, file, "--state-dir", filepath.Join(j.job.dir, stateDir)}
	return process.Start(j.t, j.job.log, slices.Concat(args, j.instance.flags, flags)...)
}

func (j *clicksJob) start(sums, large int, flags ...string) {
	j.instance.running = j.weir("run", "state", sums, large, flags...)
}

func (j *clicksJob) stop() { j.job.stop(j.instance) }

// repair starts a rebuild or a rollback, and returns when that prints text.
func (j *clicksJob) repair(command, text string, sums, large int, flags ...string) *process.Process {
	p := j.weir(command, "commands", sums, large, append(flags, "--yes", "--output=json")...)
	j.awaitText(p, text)
	return p
}

func (j *clicksJob) awaitText(p *process.Process, text string) {
	j.t.Helper()
	j.job.await(func() error {
		if !strings.Contains(p.Stderr.String(), text) {
			return fmt.Errorf("the command has not printed %q:\n%s", text, p.Stderr.Tail())
		}
		return nil
	})
}

func (j *clicksJob) click(visitor, n int) {
	value := fmt.Appendf(nil, `{"visitor":%d,"n":%d}`, visitor, n)
	must(j.t, j.broker.client.ProduceSync(j.t.Context(), &kgo.Record{Topic: "clicks", Value: value}).FirstErr())
}

func (j *clicksJob) recreate(topics ...string) {
	for _, topic := range topics {
		j.broker.Endpoint.DeleteTopic(topic)
		j.broker.CreateExactTopic(topic, 2, "cleanup.policy=compact")
	}
}

// holdClicks leaves the fetches of the input without a response until release is called.
func (j *clicksJob) holdClicks() (release func()) {
	id, released := j.broker.TopicInfo("clicks").TopicID, make(chan struct{})
	isClicks := func(t kmsg.FetchRequestTopic) bool { return t.Topic == "clicks" || t.TopicID == id }
	j.broker.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		j.broker.KeepControl()
		if slices.ContainsFunc(req.(*kmsg.FetchRequest).Topics, isClicks) {
			j.broker.SleepControl(func() {
				select {
				case <-released:
				case <-j.t.Context().Done():
				}
			})
		}
		return nil, nil, false
	})
	return func() { close(released) }
}

// awaitRows waits until a view has the given n for each visitor.
func (j *clicksJob) awaitRows(view string, want map[int]int) {
	j.t.Helper()
	j.job.await(func() error {
		var reply struct{ Rows []struct{ Visitor, N int } }
		must(j.t, json.Unmarshal(j.job.get(j.instance, "/api/v1/views/"+view), &reply))
		got := map[int]int{}
		for _, r := range reply.Rows {
			got[r.Visitor] = r.N
		}
		if !maps.Equal(got, want) {
			return fmt.Errorf("view %s has the rows %v, want %v", view, got, want)
		}
		return nil
	})
}

// rebuildAsAdvised requires a lasting finding about a topic, and that its command ends it at once.
func (j *clicksJob) rebuildAsAdvised(topic string, flags ...string) {
	j.t.Helper()
	time.Sleep(eventMemory + watchInterval)
	j.awaitVerdict(time.Second, jobstatus.VerdictDamaged, "topic "+topic, "weir rebuild FILE --also "+topic)
	j.decode(j.repair("rebuild", "needs no restart", 100, 100, append(flags, "--also", topic)...), new(any))
	j.awaitVerdict(watchInterval, jobstatus.VerdictHealthy)
}

func TestAViewOnARecreatedTopicGetsItsRowsFromTheState(t *testing.T) {
	withClicks(t, func(j *clicksJob) {
		j.stop()
		j.recreate("sums", "large")
		j.click(3, 40)
		j.start(100, 100, j.acceptRecreated("sums", "large"))
		j.awaitRows("sums", map[int]int{1: 10, 2: 20, 3: 70})
		j.awaitRows("large", map[int]int{2: 20, 3: 40})
		j.awaitVerdict(watchInterval, jobstatus.VerdictHealthy)
		j.stop()

		written := len(j.broker.ReadCommitted("sums"))
		j.click(1, 1)
		j.start(100, 100, j.acceptRecreated("sums", "large"))
		j.awaitRows("sums", map[int]int{1: 11, 2: 20, 3: 70})
		if got := len(j.broker.ReadCommitted("sums")) - written; got != 1 {
			j.t.Errorf("the next start has written %d records for one click", got)
		}
	})
}

func TestRowsThatTheStateLacksAreAFindingUntilARebuild(t *testing.T) {
	withClicks(t, func(j *clicksJob) {
		j.stop()
		j.recreate("latest")
		j.start(100, 100, j.acceptRecreated("latest"))
		j.rebuildAsAdvised("latest", "--accept=timing")
		j.awaitRows("latest", map[int]int{1: 10, 2: 20, 3: 30})
	})
}

// The rebuild corrects sums, and keeps large.
func TestATopicThatIsRecreatedDuringAReplayGetsItsRows(t *testing.T) {
	withClicks(t, func(j *clicksJob) {
		command := j.repair("rebuild", "Start the roll", 25, 100, "--in-job")
		j.stop()
		release := j.holdClicks()
		j.start(25, 100)
		j.awaitText(command, "replaying for a repair")
		j.job.kill(j.instance)

		j.recreate("sums", "large")
		j.start(25, 100, j.acceptRecreated("sums", "large"))
		j.awaitText(j.instance.running, "topic large was recreated, and lacks rows until the repair has ended")
		release()
		j.decode(command, new(any))
		j.awaitRows("sums", map[int]int{1: 10, 2: 20})
		j.awaitRows("large", map[int]int{2: 20, 3: 30})
		j.awaitVerdict(eventMemory+watchInterval, jobstatus.VerdictHealthy)
	})
}

// deployWrongLimits lets a click pass that the limits of withClicks would drop.
func (j *clicksJob) deployWrongLimits(large int) {
	j.stop()
	j.start(1000, large)
	j.click(4, 500)
	j.click(3, 1)
	j.awaitRows("sums", map[int]int{1: 10, 2: 20, 3: 31, 4: 500})
	j.stop()
}

func TestATopicThatIsRecreatedBeforeARollbackGetsItsRows(t *testing.T) {
	for name, c := range map[string]struct {
		large int
		flags []string
	}{
		"with kept queries": {large: 100},
		"without any":       {large: 1000, flags: []string{"--also=latest", "--accept=timing"}},
	} {
		t.Run(name, func(t *testing.T) {
			withClicks(t, func(j *clicksJob) {
				j.deployWrongLimits(c.large)
				j.recreate("sums", "large")
				command := j.repair("rollback", "Start the roll", 100, 100, c.flags...)
				j.start(100, 100, j.acceptRecreated("sums", "large"))
				j.decode(command, new(any))
				j.awaitRows("sums", map[int]int{1: 10, 2: 20, 3: 31})
				j.awaitRows("large", map[int]int{2: 20, 3: 30})
				j.awaitVerdict(eventMemory+watchInterval, jobstatus.VerdictHealthy)
			})
		})
	}
}

func TestARollbackWithoutAnyTopicToCorrectFillsThemToo(t *testing.T) {
	withClicks(t, func(j *clicksJob) {
		j.deployWrongLimits(1000)
		j.recreate("sums", "large", "latest")
		command := j.repair("rollback", "Start the roll", 100, 100, "--also=latest", "--accept=timing")
		j.start(100, 100, j.acceptRecreated("sums", "large", "latest"))
		j.decode(command, new(any))
		j.awaitRows("sums", map[int]int{1: 10, 2: 20, 3: 31})
		j.rebuildAsAdvised("latest", "--accept=timing")
		j.awaitRows("latest", map[int]int{1: 10, 2: 20, 3: 1, 4: 500})
	})
}

// The wrong pipeline has filled the topic, so the rollback cannot tell which keys that has added.
func TestWrongRowsInARecreatedTopicAreAFindingUntilARebuild(t *testing.T) {
	withClicks(t, func(j *clicksJob) {
		j.deployWrongLimits(100)
		j.recreate("sums")
		j.start(1000, 100, j.acceptRecreated("sums"))
		j.awaitRows("sums", map[int]int{1: 10, 2: 20, 3: 31, 4: 500})

		command := j.repair("rollback", "Start the roll", 100, 100)
		j.stop()
		j.start(100, 100, j.acceptRecreated("sums", "large"))
		j.decode(command, new(any))
		j.rebuildAsAdvised("sums")
		j.awaitRows("sums", map[int]int{1: 10, 2: 20, 3: 31})
	})
}
