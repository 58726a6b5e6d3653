package stored

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

// editOf returns the settings of the pipeline now, and a checkpoint of the pipeline before.
func editOf(t *testing.T, before, now string) (*settings.Settings, Checkpoint) {
	t.Helper()
	parse := func(text string) *settings.Settings {
		c, err := config.Parse("job.yaml", []byte("version: 1\njob: shop\n"+text), nil)
		if err != nil {
			t.Fatal(err)
		}
		return &settings.Settings{Graph: c.Graph, Logger: slog.New(slog.DiscardHandler)}
	}
	return parse(now), Checkpoint{&checkpoint.Manifest{Plan: parse(before).Graph.Blueprint().Text()}}
}

func TestAMovedReadersRefusalTellsWhatItsFlagDrops(t *testing.T) {
	const pipeline = `sources: {orders: {topic: orders, format: json, on_late: drop, time: {from: at, disorder: 1m}}}
operators: {totals: {from: orders, key: shop, window: {size: 1h}, aggregate: {%s: count()}}}
sinks: {out: {from: totals, topic: out}, archive: {from: %s, topic: archive}}`

	for field, want := range map[string]string{"n": "keeps the stored state", "orders": "a second deployment"} {
		s, last := editOf(t, fmt.Sprintf(pipeline, "n", "totals"), fmt.Sprintf(pipeline, field, "orders"))
		list, err := Transitions(s, allHeld{last})
		if err == nil {
			err = CheckAssumedWaiting(s, allHeld{last}, list)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with the field %s, the refusal is %v, want %q", field, err, want)
		}
	}
}

// onlyShopsHeld is a checkpoint in which only the table shops has entries.
type onlyShopsHeld struct{ Checkpoint }

func (onlyShopsHeld) Holds(step string) bool { return strings.HasPrefix(step, "shops") }

func TestATopicMustNotKeepTheKeysOfItsFormerInput(t *testing.T) {
	const pipeline = `sources:
  shops: {topic: shops, format: json, table: true}
  owners: {topic: owners, format: json, table: true}
operators: {heirs: {from: owners, flat_map: heirs}}
sinks:
  all_shops: {from: shops, topic: all_shops}
  all_heirs: {from: heirs, topic: all_heirs}
  out: {from: %s, topic: out%s}`

	for name, c := range map[string]struct {
		from, options string
		ownersHeld    bool
	}{
		"a service receives the topic": {"owners", `, deliver: {url: "http://127.0.0.1:1/"}`, true},
		"the new table is empty":       {"heirs", "", false},
	} {
		s, last := editOf(t, fmt.Sprintf(pipeline, "shops", c.options), fmt.Sprintf(pipeline, c.from, c.options))
		var from State = onlyShopsHeld{last}
		if c.ownersHeld {
			from = allHeld{last}
		}
		list, err := Transitions(s, from)
		if err == nil {
			err = CheckLoss(s, from, list)
		}
		if err == nil || !strings.Contains(err.Error(), "only its former input shops had") {
			t.Errorf("%s: the refusal is %v", name, err)
		}
	}
}
