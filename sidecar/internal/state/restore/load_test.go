package restore

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/topology"
)

// copyJob returns the settings of a job that copies a topic to out.
func copyJob(t *testing.T, out string) *settings.Settings {
	t.Helper()
	g, faults := topology.Compile(topology.Spec{
		Job: "job", Sources: []topology.SourceSpec{{Name: "in", Topic: "in", Format: "json"}},
		Sinks: []topology.SinkSpec{{Name: "out", Topic: out, From: []string{"in"}}},
	})
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	return &settings.Settings{Graph: g, Subtasks: 2, Logger: slog.New(slog.DiscardHandler)}
}

// backlog returns a savepoint of copyJob with 128 key groups and in-flight records for the topic out.
func backlog(t *testing.T) *checkpoint.Saved {
	t.Helper()
	return &checkpoint.Saved{Savepoint: &checkpoint.Savepoint{
		Name: "backlog", Groups: 128, Plan: []byte(copyJob(t, "out").Graph.Blueprint().Text()),
		InFlight: []record.InFlight{
			{Sources: []string{"in"}, Channels: []record.Channel{{Into: []string{"topic out"}, Records: 3}}},
		},
	}}
}

// dryRestore checks a restore of saved into copyJob.
func dryRestore(t *testing.T, saved *checkpoint.Saved, out string, outPartitions int) error {
	t.Helper()
	s, partitions := copyJob(t, out), topology.Partitions{"in": 2, out: outPartitions}
	plan, err := topology.NewPlan(s.Graph, partitions, s.Subtasks)
	if err != nil {
		t.Fatal(err)
	}
	load := &loader{settings: s, layout: Layout{Plan: plan, Partitions: partitions}}
	_, err = load.savepoint(t.Context(), chosenSavepoint{saved: saved, name: saved.Name})
	return err
}

func TestInFlightRecordsTieASavepointToItsKeyGroups(t *testing.T) {
	saved := backlog(t)
	if err := dryRestore(t, saved, "out", 8); err != nil {
		t.Errorf("8 partitions divide the key groups: %v", err)
	}
	err := dryRestore(t, saved, "out", 6)
	if !errors.As(err, new(*failure.SavepointError)) ||
		!strings.Contains(err.Error(), "in-flight records tie it to 128 key groups") {
		t.Errorf("6 partitions: %v", err)
	}
	saved.InFlight = nil
	if err := dryRestore(t, saved, "out", 6); err != nil {
		t.Errorf("6 partitions without in-flight records: %v", err)
	}
}

func TestChecksOfASavepointCoverItsInFlightRecords(t *testing.T) {
	for out, refused := range map[string]bool{"out": false, "other": true} {
		c, err := ops.CompareRollback(t.Context(), copyJob(t, out), nil, backlog(t), &checkpoint.Manifest{})
		if err != nil {
			t.Fatal(err)
		}
		for check, err := range map[string]error{
			"comparison": errors.Join(c.Refusals...), "dry run": dryRestore(t, backlog(t), out, 2),
		} {
			if (err != nil) != refused ||
				refused && !strings.Contains(err.Error(), "savepoint backlog holds 3 in-flight records") {
				t.Errorf("%s with the output topic %s: %v", check, out, err)
			}
		}
	}
}
