package topology

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/netting"
)

// The names of this file are for Weir's own packages.

// NettedByDefault names the sinks that write net changes without emit: on_checkpoint.
func NettedByDefault(g *Graph) []string {
	return slices.Sorted(maps.Keys(netting.Decide(g.inner()).ByDefault))
}

// WithEveryUpdate returns g as Spec.EveryUpdate would make it. Apply it to the result of GraphFor.
func WithEveryUpdate(g *Graph) *Graph {
	with := *g
	with.compiled = g.nodes()
	with.compiled.EveryUpdate = true
	return &with
}

const askForNetChanges = "set emit ('weir.emit' in SQL) to on_checkpoint."

var obstacleTexts = map[netting.Obstacle]string{
	netting.EveryUpdate: "The sink asks for every update. Remove emit ('weir.emit' in SQL) to get net changes.",
	netting.AtLeastOnce: "With at_least_once, each update is written at once. " +
		"If it may wait for the checkpoint, " + askForNetChanges,
	netting.Appends: "The sink appends every update. " +
		"If its readers need only the last row of each key, " + askForNetChanges,
	netting.SharedTopic: "The topic gets every update, because it has several inputs. " +
		"If they never write the same key, " + askForNetChanges,
	netting.TopicFrom: "With topic_from, every update is written, because it may delete a former row from some topic. " +
		"If the topics have only rows of this job, " + askForNetChanges,
	netting.Postgres: "PostgreSQL gets every update, because a constraint or a trigger may need their order. " +
		"If the table has only its primary key, " + askForNetChanges,
	netting.ReadBack: "The topic gets every update, because the job reads it again. " +
		"If that query needs only the last row of each key, " + askForNetChanges,
}

// TransientRows lists the sinks that lack net changes, and can therefore write a row that the result
// has for no prefix of the input partitions. The kinds are every_update, at_least_once, appends,
// shared_topic, topic_from, postgres and read_back.
func TransientRows(g *Graph) []Exception {
	var list exceptions
	obstacles := netting.Decide(g.inner()).Obstacles
	for i := range g.Sinks {
		name := g.Sinks[i].Name
		list.addIf(obstacles[name] != "", string(obstacles[name]), "sinks."+name, obstacleTexts[obstacles[name]])
	}
	return list
}
