//go:build bench && linux

package network

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/postgrestest"
)

// maxWait limits the wait of a result. Each fault lasts longer.
const maxWait = 45 * time.Second

type fault struct {
	name  string
	begin func(*job)
	// workers and finding describe the status at the end of the fault.
	workers int
	finding string
}

func faults() []fault {
	return []fault{
		{"follower_without_kafka", func(j *job) { drop(j.t, j.members[1], j.kafka.Brokers()...) }, 2, "Kafka broker"},
		{"leader_without_kafka", func(j *job) { drop(j.t, j.members[0], j.kafka.Brokers()...) }, 2, "Kafka broker"},
		{"follower_without_one_broker", func(j *job) { drop(j.t, j.members[1], j.kafka.Addr(1)) }, 2, "Kafka broker 1"},
		{"follower_without_database", func(j *job) { drop(j.t, j.members[1], ":"+j.database.Port) }, 2, "PostgreSQL"},
		{"followers_without_link", unlinkFollowers, 2, "is excluded"},
		{"forgotten_connections", forgetAll, 3, ""},
		{"leader_gone", func(j *job) { must(j.t, j.members[0].process.Kill()) }, 2, "no connection to 1 instance"},
	}
}

func unlinkFollowers(j *job) {
	drop(j.t, j.members[1], j.members[2].peer)
	drop(j.t, j.members[2], j.members[1].peer)
}

func forgetAll(j *job) {
	for _, m := range j.members {
		forget(j.t, m)
	}
}

func TestFaults(t *testing.T) {
	if os.Getenv(isolatedVariable) == "" {
		rerunIsolated(t)
		return
	}

	prepareNamespace(t)
	kafka := kafkatest.Start(t, kafkatest.Private(), kafkatest.Nodes(int(testrun.Number(t, "BROKERS", 3))))
	server := postgrestest.Start(t)
	for _, f := range faults() {
		t.Run(f.name, func(t *testing.T) { startJob(t, kafka, server.Create(t)).survive(f) })
	}
}

func (j *job) survive(f fault) {
	j.awaitAllWorking()
	j.feed(2 * time.Second)
	j.awaitRows()
	j.awaitAllWorking()

	first := len(j.written)
	f.begin(j)
	j.feed(maxWait + time.Second)
	s, err := j.members[2].status()
	heal(j.t)
	must(j.t, err)

	j.awaitRows()
	waited := j.longestWait(first)
	j.t.Logf("results waited for %v; attempt %d", waited.Round(time.Second), s.Attempt)
	if waited > maxWait {
		j.t.Errorf("results waited for more than %v", maxWait)
	}
	if workers(s) != f.workers || !strings.Contains(fmt.Sprint(s.Verdict), f.finding) {
		j.t.Errorf("%d workers and the verdict %v, want %d and %q", workers(s), s.Verdict, f.workers, f.finding)
	}
}
