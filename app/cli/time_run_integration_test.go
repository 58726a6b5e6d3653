//go:build integration

package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
)

func TestAJobWithEventTimeIsVisibleOnKafka(t *testing.T) {
	eventTimeIsVisible(t, newRigOn(t, kafkatest.Start(t).Endpoint))
}

// Each of two instances reads one partition, and both must name the one that is behind.
func TestEveryInstanceNamesThePartitionThatIsBehind(t *testing.T) {
	r := newRigOn(t, kafkatest.Start(t).Endpoint)
	start, peers := time.Now().Add(-time.Hour), []string{ports.Free(t), ports.Free(t)}
	var logs []string
	for i, address := range peers {
		r.dir = t.TempDir()
		r.state = filepath.Join(r.dir, "state")
		r.start("run", r.timedFile("parallelism: 2",
			fmt.Sprintf("parallelism: 1\ncluster: {id: weir-%d, listen: %q, advertise: %[2]q, peers: [%q, %q], dir: %q}",
				i, address, peers[0], peers[1], filepath.Join(r.dir, "raft"))))
		logs = append(logs, r.log)
	}
	for partition, reason := range []jobstatus.WaitReason{jobstatus.WaitNoRecord, jobstatus.WaitData} {
		r.kafka.Produce(r.job+"-in", timedRecord(start, int32(partition), 60*partition))
		for _, r.log = range logs {
			r.awaitWait(reason, int32(1-partition))
		}
	}
}

func TestASourceThatBecomesATableNeedsDropState(t *testing.T) {
	r := newRigOn(t, kafkatest.Start(t).Endpoint)
	stream := []string{
		"count: {from: in, key: key, aggregate: {count: count()}}", `count: {from: in, filter: "true"}`,
		", format: int64", "",
	}
	r.produce(10)
	r.start("run", r.file(stream...))
	r.awaitCopies()
	if err := r.instance.Stop(20 * time.Second); err != nil {
		t.Fatal(err)
	}
	file := r.file(append(stream, "-in}", "-in, table: true}")...)
	r.start("run", file)
	if status := r.ended(time.Minute); status != exitDecide ||
		!strings.Contains(r.logged(), "would lack the earlier rows") {
		t.Fatalf("the job ended with %d\n%s", status, r.logged())
	}
	r.start("run", file, planned(t, file, "--drop-state=in"))
	r.produce(10)
	r.awaitCopies()
	shows(t, `"operator":"in.rows","key":"k3","value":"13"`, "state", "get", file, "in", "k3")
}
