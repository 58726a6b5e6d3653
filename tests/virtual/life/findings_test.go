package life

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/internal/rig"
	"github.com/weirstream/weir/tests/virtual/process"
)

// live begins a life with the given arguments of the operation job, and lets test continue it.
func live(t *testing.T, job string, test func(*life)) {
	testrun.Slow(t)
	operations, err := parse("job " + job)
	must(t, err)
	virtual.Test(t, func(t *testing.T) { test(newLife(t, operations[0], map[string]int{})) })
}

func (l *life) continueWith(text string) {
	operations, err := parse(text)
	must(l.t, err)
	for _, o := range operations {
		l.perform(o)
	}
}

// awaitVerdict requires a verdict of each instance within a time. Its first finding must have all parts.
func (l *life) awaitVerdict(within time.Duration, kind jobstatus.VerdictKind, parts ...string) {
	l.t.Helper()
	must(l.t, rig.Poll{Within: within, Every: time.Second}.Until(func() error {
		for _, i := range l.job.instances {
			s, err := l.job.status(l.t.Context(), i)
			if err != nil {
				return err
			}
			matches := s.Verdict.Kind == kind
			for _, part := range parts {
				matches = matches && strings.Contains(s.Verdict.Findings[0].Text, part)
			}
			if !matches {
				return fmt.Errorf("the verdict of %s is %+v, want %s with %q", i.name, *s.Verdict, kind, parts)
			}
		}
		return nil
	}))
}

func (l *life) viewAge(name string) time.Duration {
	var reply struct {
		Age int64 `json:"age_ms"`
	}
	must(l.t, json.Unmarshal(l.job.get(l.job.instances[0], "/api/v1/views/"+name), &reply))
	return time.Duration(reply.Age) * time.Millisecond
}

func (l *life) statusText() string {
	command := process.Start(l.t, l.job.log, "status", "--address", l.job.instances[0].http)
	if command.Wait() != 0 {
		l.t.Fatal(command.Stderr.Tail())
	}
	return command.Stdout.String()
}

func TestAnOpenTransactionIsAFinding(t *testing.T) {
	live(t, "instances=3 totals=90 charged=100", func(l *life) {
		l.viewAge("totals") // the first read makes the instance follow the commits
		txn := l.broker.Transactional("upstream").Begin().Write(orders, kafkatest.Record{Partition: 1, Value: []byte("{}")})
		l.awaitVerdict(time.Minute, jobstatus.VerdictWarning, "Partition 1 of orders", "open transaction")
		if blocked, other := l.viewAge("totals"), l.viewAge("charged"); blocked < 40*time.Second || other > 5*time.Second {
			l.t.Errorf("the view of the orders is %v old, and that of the fees %v", blocked, other)
		}
		if text := l.statusText(); strings.Contains(text, "no input since then") {
			l.t.Errorf("the status calls the job idle:\n%s", text)
		}

		// The view learns from its own poll of the status that the job has caught up. So it can do that
		// before or after the verdict changes, and both have the same deadline.
		txn.Abort()
		deadline := time.Now().Add(5 * time.Second)
		l.awaitVerdict(time.Until(deadline), jobstatus.VerdictHealthy)
		must(l.t, rig.Poll{Within: time.Until(deadline), Every: 100 * time.Millisecond}.Until(func() error {
			if age := l.viewAge("totals"); age > 5*time.Second {
				return fmt.Errorf("the view is still %v old", age)
			}
			return nil
		}))
	})
}

func TestADeletedOutputIsAFinding(t *testing.T) {
	live(t, "instances=3 totals=100", func(l *life) {
		l.broker.client.PurgeTopicsFromClient("totals") // it would fetch again without a pause
		l.broker.Endpoint.DeleteTopic("totals")
		l.services.orderInEachPartition()
		l.awaitVerdict(time.Minute, jobstatus.VerdictNotCommitting, "totals", "UNKNOWN_TOPIC")
	})
}

func TestRecordsThatABrokerWithholdsAreAFinding(t *testing.T) {
	live(t, "totals=90", func(l *life) {
		l.job.stopAll()
		l.services.orderInEachPartition()
		l.broker.MoveToTieredStorage(orders, time.Hour)
		l.job.start(l.script)
		l.awaitVerdict(time.Minute, "input_waiting", "Partition 0 of orders", "has returned none")
	})
}

func TestAnAgedSavepointOfAnUpgradeIsNoFinding(t *testing.T) {
	live(t, "totals=90", func(l *life) {
		l.continueWith("trade count=5\nupgrade totals=80\ntrade count=5\ntrim orders percent=100\npause seconds=70")
		s, err := l.job.status(l.t.Context(), l.job.instances[0])
		must(l.t, err)
		if !strings.Contains(fmt.Sprint(s.Inputs), string(jobstatus.InputGone)) {
			l.t.Fatalf("no savepoint has lost its input: %+v", s.Inputs)
		}
		if text := l.statusText(); !strings.HasPrefix(text, "shop is healthy.") || strings.Contains(text, "gap") {
			l.t.Errorf("the status is:\n%s", text)
		}
	})
}

func TestAJobThatHasRecoveredIsHealthy(t *testing.T) {
	live(t, "instances=3 parallelism=2 totals=90 windows=90 charged=100 mailed=90", func(l *life) {
		l.continueWith("kill instance=1 count=10\nsettle")
		l.awaitVerdict(15*time.Second, jobstatus.VerdictHealthy)
		if text := l.statusText(); strings.Count(text, "\n") > 24 {
			l.t.Errorf("the status does not fit on one screen:\n%s", text)
		}
	})
}

// The faults are long enough for the check that each life makes of its verdicts.
func TestNoVerdictIsHealthyDuringALongFault(t *testing.T) {
	testrun.Slow(t)
	counts := map[string]int{}
	run(t, "job managed totals=90\nrefuse seconds=80 count=5", counts)
	if counts["verdicts while input waited"] == 0 {
		t.Errorf("no input has waited: %v", counts)
	}
}

var warningLine = regexp.MustCompile(`(?m)^.*level=(WARN|ERROR).*$`)

// warningsDuring returns the warnings and errors that the instances log while do runs. do may restart
// each instance once.
func (l *life) warningsDuring(do func()) string {
	skip := map[*process.Process]int{}
	for _, i := range l.job.instances {
		skip[i.running] = len(i.running.Stderr.String())
	}
	do()
	for _, i := range l.job.instances {
		if _, known := skip[i.running]; !known && i.running != nil {
			skip[i.running] = 0
		}
	}

	var lines []string
	for p, n := range skip {
		lines = append(lines, warningLine.FindAllString(p.Stderr.String()[n:], -1)...)
	}
	return strings.Join(lines, "\n")
}

func TestAPlannedRollLogsNoWarning(t *testing.T) {
	for _, instances := range []int{1, 3} {
		live(t, fmt.Sprintf("instances=%d totals=90 windows=90 mailed=90", instances), func(l *life) {
			for _, roll := range []string{"roll", "edit mailed=70", "upgrade mailed=80"} {
				if got := l.warningsDuring(func() { l.continueWith("trade count=5\n" + roll + "\nsettle") }); got != "" {
					l.t.Errorf("%s of %d instances has logged:\n%s", roll, instances, got)
				}
			}
		})
	}
}

func TestAnInstanceThatIsGoneLogsWarnings(t *testing.T) {
	live(t, "instances=3 totals=90", func(l *life) {
		l.continueWith("roll\nsettle")
		for _, i := range l.job.instances { // the stop in the roll must not excuse a later crash
			got := l.warningsDuring(func() {
				l.job.kill(i)
				time.Sleep(10 * time.Second)
			})
			if !strings.Contains(got, "failed to heartbeat") {
				l.t.Errorf("the crash of %s has logged only:\n%s", i.name, got)
			}
			l.job.start(l.script)
			l.job.awaitReady(i)
		}

		got := l.warningsDuring(func() {
			l.job.stop(l.job.instances[0])
			time.Sleep(eventMemory + 10*time.Second)
		})
		if !strings.Contains(got, "failed to heartbeat") {
			l.t.Errorf("an instance that has not returned has logged only:\n%s", got)
		}
	})
}
