package main

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
)

// TestTheVictimRunsASubtask passes over a task manager that is idle, or whose subtask has ended.
func TestTheVictimRunsASubtask(t *testing.T) {
	for status, want := range map[string]int{"RUNNING": 2, "CANCELED": -1} {
		answers := map[string]string{
			"/jobs":    `{"jobs": [{"id": "7a"}]}`,
			"/jobs/7a": `{"vertices": [{"id": "in"}, {"id": "out"}]}`,
			"/jobs/7a/vertices/in": `{"subtasks": [{"status": "FAILED", "taskmanager-id": "worker-1"}, {"status": "` +
				status + `", "taskmanager-id": "worker-2"}]}`,
		}
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = fmt.Fprint(w, answers[r.URL.Path])
		}))
		t.Cleanup(server.Close)
		manager := job{instance: 3, port: server.Listener.Addr().(*net.TCPAddr).Port}
		m := &members{cell: cell{system: flink.of(3)}, jobs: []job{{instance: 0}, {instance: 1}, {instance: 2}, manager}}
		if err := m.aim(t.Context()); (err != nil) != (want < 0) || m.victim != max(want, 0) {
			t.Errorf("%s: instance %d, %v", status, m.victim, err)
		}
	}
}

// TestTheLastProcessManages the others, and only Flink has such a one.
func TestTheLastProcessManages(t *testing.T) {
	if flink.of(3).processes() != 4 || flink.restarted().processes() != 1 || streams.of(3).processes() != 3 {
		t.Error("a cluster of Flink has a process more than instances, and nothing else has")
	}
	for i, want := range [][]string{
		{"manager=c", "workers=2", "worker=worker-0"}, {"manager=c", "workers=2", "worker=worker-1"},
		{"manager=c", "workers=2"},
	} {
		if got := (job{instance: i, peers: []string{"a", "b", "c"}}).role(); !slices.Equal(got, want) {
			t.Errorf("process %d is told %v", i, got)
		}
	}
}

// TestManyCountsGetSmallTables checks that workloads with many keys get small SSTables, without
// which Flink nearly stalls. The others keep Flink's default.
func TestManyCountsGetSmallTables(t *testing.T) {
	const setting = "flink.state.backend.rocksdb.compaction.level.target-file-size-base=16mb"
	for _, w := range workloads() {
		args, err := (&built{}).command(cell{workload: w, system: flinkRocks}, job{})
		if want := slices.Contains([]string{"2-10m", "2-full", "2-100m", "scale-keys"}, w.id); err != nil ||
			slices.Contains(args, setting) != want {
			t.Errorf("workload %s: %v, %v", w.id, args, err)
		}
	}
}
