package migrate

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// otherPrimaryKey makes the restore check the keys of each table whose source has gained, lost or
// changed its primary_key. Only the stored rows tell whether their Kafka keys had those columns.
//
// With compiler.keep_kafka_keys, a table that gains primary_key keeps its Kafka keys, because the
// operators behind it and the output topics have those keys too.
func otherPrimaryKey(p operatorPair, t *Transition) string {
	graph := blueprint.GraphOf(p.now)
	if graph == nil {
		return ""
	}

	source := graph.Source(stepname.Owner(t.To))
	stored := p.was.PrimaryKey
	if source == nil || slices.Equal(stored, source.Decoding.PrimaryKey()) {
		return ""
	}
	if stored == nil && blueprint.SettingsOf(p.now).KeepKafkaKeys {
		t.kafkaKeys = true
		t.note("its rows keep their Kafka keys")
		return ""
	}
	if slices.Contains(p.before.Unconverted, t.From) {
		return "its primary_key has changed, so the stored rows may have other keys"
	}

	t.note("the start checks that the stored rows keep their keys")
	t.checks = true
	t.migrate = func(_, _ time.Time) verb.Migration { // the JSON of a source has no other migration
		return stage.CheckKeys(source.Name, source.Decoding.PrimaryKey())
	}
	return ""
}
