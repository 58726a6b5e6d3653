package rules

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A source stores each row under its primary_key, or else under its Kafka key. If an edit changes
// that key from [id] to [region, id], the next update would not find its old row, and the table
// would have both. Often the edit only declares the columns that the Kafka key had anyway, which is
// fine.

// StoredRowsKeepTheirPrimaryKey makes the restore check the keys of each table whose source has
// gained, lost or changed its primary_key. Only the stored rows tell whether their Kafka keys had
// those columns. Only a Debezium source has the option primary_key, so the rule does not concern
// upsert-kafka.
//
// With compiler.keep_kafka_keys, a table that gains primary_key keeps its Kafka keys, because the
// operators downstream and the output topics have those keys too.
func (OnStep) StoredRowsKeepTheirPrimaryKey(p diff.Pair, t *decision.Transition) string {
	graph := p.Now.Graph()
	if graph == nil {
		return ""
	}

	source := graph.Source(stepname.Owner(t.To))
	stored := p.Was.PrimaryKey
	if source == nil || slices.Equal(stored, source.Decoding.PrimaryKey()) {
		return ""
	}
	if stored == nil && p.Now.Settings().KeepKafkaKeys {
		t.Do(action.KeepKafkaKeys{})
		t.Note("its rows keep their Kafka keys")
		return ""
	}
	// The user has named the step in --drop-state (Unconverted). That flag is the way past a failed
	// check of the keys, so the check must not run again. The state is given up instead.
	if slices.Contains(p.Before.Unconverted, t.From) {
		return "its primary_key has changed, so the stored rows may have other keys"
	}

	t.Note("the start checks that the stored rows keep their keys")
	// t.Do replaces any earlier Migrate. That loses nothing, because the rows of a source are
	// stored as JSON, for which there is no other migration.
	checkKeys := func(_, _ time.Time) verb.Migration {
		return stage.CheckKeys(source.Name, source.Decoding.PrimaryKey())
	}
	t.Do(action.Migrate{Start: checkKeys}, action.CheckValues{})
	return ""
}
