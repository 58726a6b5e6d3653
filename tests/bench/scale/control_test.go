//go:build bench

package scale

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/assign"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/topology"
)

// ownStatus returns those parts of an instance's status that grow with the job.
func ownStatus(plan *topology.Plan, instance int) *jobstatus.Status {
	const many = 1_000_000_000
	s, buffer := &jobstatus.Status{}, jobstatus.Buffer{LimitBytes: 1 << 20}
	clock := jobstatus.SourceClock{Source: "in"}
	for p, owner := range plan.Sources[0].Owner {
		if int(owner)/parallelism == instance {
			s.Sources = append(s.Sources, jobstatus.SourcePartition{
				Source: "in", Topic: "page-views", Partition: int32(p), Position: many, HighWatermark: many,
				Records: many, Bytes: many,
			})
			clock.Partitions = append(clock.Partitions, jobstatus.PartitionClock{Partition: int32(p)})
		}
	}
	s.Clocks = append(s.Clocks, clock)
	for subtask := instance * parallelism; subtask < (instance+1)*parallelism; subtask++ {
		s.Subtasks = append(s.Subtasks, jobstatus.Subtask{
			Subtask: subtask, RecordsIn: many, RecordsOut: many, Prefetch: buffer, Produce: buffer,
		})
		s.States = append(s.States, jobstatus.OperatorState{
			Operator: "counts", Subtask: subtask, Entries: many, Bytes: many, Hits: many,
		})
	}
	mesh := newMesh(plan, instance, 1<<20, nil)
	for e, edge := range plan.Edges {
		for i := range plan.Subtasks * plan.Subtasks {
			if from, to := i/plan.Subtasks, i%plan.Subtasks; mesh.Channel(e, from, to) != nil {
				s.Channels = append(s.Channels, jobstatus.Channel{Edge: edge.Name, From: from, To: to, Buffer: buffer})
			}
		}
	}
	return s
}

// TestStatus prints the cost of the job's status, which the coordinator sends to each instance once a second.
func TestStatus(t *testing.T) {
	_, plan := job(t, windowedCount, instances)
	fmt.Println("| channels | job status, kB | one send, ms of CPU | decode, ms of CPU |\n|---|---|---|---|")
	for _, form := range []struct {
		name    string
		shorten func(*jobstatus.Status)
	}{{"all", func(*jobstatus.Status) {}}, {"condensed", (*jobstatus.Status).CondenseChannels}} {
		var all jobstatus.Status
		for i := range instances {
			own := ownStatus(plan, i)
			form.shorten(own)
			all.AddShare(own)
		}
		form.shorten(&all)
		view := jsonOf(t, all)
		send := cpuOf(3, func() { jsonOf(t, control.Message{View: view}) })
		decode := cpuOf(3, func() { must(t, json.Unmarshal(view, new(jobstatus.Status))) })
		fmt.Printf("| %s | %d | %.1f | %.1f |\n", form.name, len(view)/1000, ms(send), ms(decode))
	}
}

// TestAssignment prints the cost of the first assignment of subtasks, with 12 brokers.
func TestAssignment(t *testing.T) {
	_, plan := job(t, runningCount, instances)
	in := assign.Input{Subtasks: plan.Subtasks, Brokers: make([][]string, plan.Subtasks)}
	for i := range instances {
		in.Members = append(in.Members, fmt.Sprint("weir-", i))
	}
	for group, owner := range plan.Owners {
		in.Brokers[owner] = append(in.Brokers[owner], fmt.Sprint("broker-", group%partitions%12))
	}
	var assigned map[string][]int
	took := cpuOf(1, func() { assigned = assign.Assign(in) })
	for member, subtasks := range assigned {
		if len(subtasks) != parallelism {
			t.Errorf("%s has %d subtasks", member, len(subtasks))
		}
	}
	fmt.Printf("assignment of %d subtasks: %.0f ms of CPU\n", plan.Subtasks, ms(took))
}

// TestMemoryLimit prints the lowest memory.limit that a state cache of 256 MiB fits into.
func TestMemoryLimit(t *testing.T) {
	c, _ := job(t, windowedCount, instances)
	c = c.Within(0)
	c.State.Cache = 256 << 20
	fmt.Printf("memory needed per instance with exchange.buffer %s: %d MiB\n", c.Exchange.Buffer, c.MemoryNeeded()>>20)
}
