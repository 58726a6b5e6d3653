package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// flinkRecovery tunes Flink for fast recovery. A dead process is detected at the first failed
// heartbeat, and a silent one after the same timeout as in the other systems. The job restarts at
// once, from the survivors' local state.
var flinkRecovery = []string{
	"flink.heartbeat.interval=250ms", "flink.heartbeat.rpc-failure-threshold=1", "flink.heartbeat.timeout=6s",
	"flink.restart-strategy.type=fixed-delay", "flink.restart-strategy.fixed-delay.delay=100ms",
	"flink.restart-strategy.fixed-delay.attempts=1000",
	"flink.execution.state-recovery.from-local=true",
}

// clusterHeap is the heap size of each process in a Flink cluster. It is below usualHeap, because
// each process does only part of the work.
const clusterHeap = "512m"

// managed reports whether the instances are Flink's task managers. Their job manager is one more
// process, the last one, and is not killed.
func (s system) managed() bool { return s.program == runsFlink && s.instances > 1 }

// processes returns the number of processes to start for a workload that kills one of them.
func (s system) processes() int {
	if s.managed() {
		return s.instances + 1
	}
	return s.instances
}

// role returns the arguments that give a process its role in the Flink cluster. The last of j.peers
// is the job manager, and the others are task managers.
func (j job) role() []string {
	workers := len(j.peers) - 1
	args := []string{"manager=" + j.peers[workers], fmt.Sprint("workers=", workers)}
	if j.instance < workers {
		args = append(args, "worker="+j.worker())
	}
	return args
}

// worker is the name of a task manager.
func (j job) worker() string { return fmt.Sprint("worker-", j.instance) }

// flinkJob returns the path of the only job in Flink's REST API, /jobs/ID.
func (j job) flinkJob(ctx context.Context) (string, error) {
	var all struct{ Jobs []struct{ ID string } }
	if err := j.getJSON(ctx, "/jobs", &all); err != nil {
		return "", err
	}
	if len(all.Jobs) != 1 {
		return "", fmt.Errorf("%d jobs in Flink", len(all.Jobs))
	}
	return "/jobs/" + all.Jobs[0].ID, nil
}

// working asks the job manager for the task managers that run a subtask of the source. The rest of
// the job shares their slots.
func (j job) working(ctx context.Context) (workers []string, err error) {
	path, err := j.flinkJob(ctx)
	if err != nil {
		return nil, err
	}
	var plan struct{ Vertices []struct{ ID string } }
	if err := j.getJSON(ctx, path, &plan); err != nil || len(plan.Vertices) == 0 {
		return nil, err
	}
	var source struct {
		Subtasks []struct {
			Status string
			Worker string `json:"taskmanager-id"`
		}
	}
	err = j.getJSON(ctx, path+"/vertices/"+plan.Vertices[0].ID, &source)
	for _, s := range source.Subtasks {
		if s.Status == "RUNNING" {
			workers = append(workers, s.Worker)
		}
	}
	return workers, err
}

// aimAtWorker chooses the process to kill (kill.go). It must be a task manager that has work,
// because the loss of an idle one costs nothing.
func (m *members) aimAtWorker(ctx context.Context) error {
	workers, err := m.jobs[m.instances].working(ctx)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(m.jobs[:m.instances], func(j job) bool { return slices.Contains(workers, j.worker()) })
	if at < 0 {
		return errors.New("no task manager runs a subtask")
	}
	m.victim = at
	return nil
}
