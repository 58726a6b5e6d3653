package stored

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

func TestDropStateCoversStages(t *testing.T) {
	for _, c := range []struct {
		lost, dropped string
		allowed       bool
	}{
		{"totals.order", "totals", true}, {"totals.order", "totals.order", true},
		{"totals", "totals.order", false}, {"totals.rows", "totals.order", false}, {"totals2.order", "totals", false},
	} {
		s := copying(t, topology.SourceSpec{Name: "in", Topic: "in"})
		from := Checkpoint{&checkpoint.Manifest{}}
		s.Restore.DropState = forEdit(s, from, c.dropped)
		list := []topology.Transition{{From: c.lost, Changes: []topology.Change{{Operator: c.lost, Loses: true}}}}
		if err := CheckLoss(s, from, list); (err == nil) != c.allowed {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// forEdit returns the values with which a flag names steps for the edit of the stored state.
func forEdit(s *settings.Settings, from State, names ...string) (values []string) {
	for _, name := range names {
		values = append(values, consent.Value(name, EditOf(s, from)))
	}
	return values
}

// copying returns settings of a pipeline that copies one source.
func copying(t *testing.T, source topology.SourceSpec) *settings.Settings {
	t.Helper()
	g, faults := topology.Compile(topology.Spec{
		Job: "job", Sources: []topology.SourceSpec{source},
		Sinks: []topology.SinkSpec{{Name: "out", Topic: "out", From: []string{source.Name}}},
	})
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	return &settings.Settings{Graph: g, Logger: slog.New(slog.DiscardHandler)}
}

func TestATableThatWouldLackRowsIsRefused(t *testing.T) {
	table := copying(t, topology.SourceSpec{Name: "in", Topic: "in", Table: "true"})
	for name, before := range map[string]topology.SourceSpec{
		"a stream becomes a table": {Name: "in", Topic: "in"},
		"a removed table returns":  {Name: "other", Topic: "other"},
	} {
		from := Checkpoint{&checkpoint.Manifest{
			Plan:      copying(t, before).Graph.Blueprint().Text(),
			Positions: []record.Position{{Source: "in", Topic: "in", Offset: 7}},
		}}
		list, err := Transitions(table, from)
		if err != nil {
			t.Fatal(err)
		}
		loss, ok := errors.AsType[*failure.StateLossError](CheckLoss(table, from, list))
		if !ok || Fits(table, from) {
			t.Fatalf("%s: the table would start without the rows before the stored offsets", name)
		}
		if loss.Option() != "" || !strings.Contains(loss.Error(), "replace in by a copy with a new name") {
			t.Errorf("%s: the option is %q, and the error is: %v", name, loss.Option(), loss)
		}
	}
}
