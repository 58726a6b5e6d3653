package cli

import (
	"cmp"
	"strings"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/topology"
)

// sqlExceptions has, by kind, the texts whose form for a pipeline file names keys that SQL lacks.
var sqlExceptions = map[string]string{
	"idleness": "A record that arrives after its partition was idle can be delayed or late, unlike in a replay. " +
		"'scan.watermark.idle-timeout' = '0' rules that out.",
	"table_without_time": "The intermediate rows depend on the order of arrival. " + orderByTime,
	"arrival_order":      "Records are processed as they arrive, so the results can differ in a replay. " + orderByTime,
}

const orderByTime = "With a WATERMARK on each table and SET 'weir.order' = 'time', changes wait for the watermark."

// plannedExceptions returns the exceptions of a job. Those of a script have its lines and its words.
func plannedExceptions(c *config.Config) []topology.Exception {
	return inWordsOfScript(c, c.Graph.Exceptions(c.Spec))
}

// plannedNetExceptions lists the cases in which a transaction of a sink with net changes can hold
// only a part of an update.
func plannedNetExceptions(c *config.Config) []topology.Exception {
	list := topology.NetExceptions(c.Graph, true)
	if len(list) > 0 && c.Checkpoint.Guarantee == "at_least_once" {
		list = append(list, topology.Exception{
			Kind: "at_least_once", Path: "checkpoint.guarantee",
			Text: "Without transactions, a failure can leave a part of a checkpoint's changes in the topic.",
		})
	}
	return inWordsOfScript(c, list)
}

// plannedTransientRows lists the sinks that can write a row which the result has not had for any
// prefix of the input.
func plannedTransientRows(c *config.Config) []topology.Exception {
	return inWordsOfScript(c, topology.TransientRows(c.Graph))
}

func inWordsOfScript(c *config.Config, list []topology.Exception) []topology.Exception {
	for i, e := range list {
		_, below, _ := strings.Cut(e.Path, ".")
		name, _, _ := strings.Cut(below, ".")
		if place := c.Spec.Places[name]; place != "" {
			list[i].Path, list[i].Text = place+": "+name, cmp.Or(sqlExceptions[e.Kind], e.Text)
		}
	}
	return list
}
