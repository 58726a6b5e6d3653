package cli

import (
	"cmp"
	"strings"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/topology"
)

// This file lists the exceptions that weir plan prints: the parts of a pipeline for which a promise
// about its results does not hold. For a SQL job, it words them in terms of the script.

// sqlExceptions has replacement texts for a SQL job, by Exception.Kind. The usual texts of these
// kinds name keys of a pipeline file, which a script does not have.
var sqlExceptions = map[string]string{
	"idleness": "A record that arrives after its partition was idle can be delayed or late, unlike in a replay. " +
		"'scan.watermark.idle-timeout' = '0' rules that out.",
	"table_without_time": "The intermediate rows depend on the order of arrival. " + orderByTime,
	"arrival_order":      "Records are processed as they arrive, so the results can differ in a replay. " + orderByTime,
}

const orderByTime = "With a WATERMARK on each table and SET 'weir.order' = 'time', changes wait for the watermark."

// plannedExceptions lists the parts of a job whose results can depend on timing.
func plannedExceptions(c *config.Config) []topology.Exception {
	return inWordsOfScript(c, c.Graph.Exceptions(c.Spec))
}

// plannedNetExceptions lists the cases in which a transaction of a sink with net changes can hold
// only a part of an update.
func plannedNetExceptions(c *config.Config) []topology.Exception {
	list := topology.NetExceptions(c.Graph, true) // the second argument has no effect
	if len(list) > 0 && c.Checkpoint.Guarantee == "at_least_once" {
		list = append(list, topology.Exception{
			Kind: "at_least_once", Path: "checkpoint.guarantee",
			Text: "Without transactions, a failure can leave a part of a checkpoint's changes in the topic.",
		})
	}
	return inWordsOfScript(c, list)
}

// plannedTransientRows lists the sinks that can write a transient row: one that the query would not
// give for any prefix of the input. For example, a total over all shops may drop for a moment while
// an order moves from one shop to another.
func plannedTransientRows(c *config.Config) []topology.Exception {
	return inWordsOfScript(c, topology.TransientRows(c.Graph))
}

// inWordsOfScript rewrites, in place, the exceptions whose source, operator or sink a SQL script
// defines. For example, the path sources.orders.time.idle becomes "job.sql:12: orders". The text
// comes from sqlExceptions if that has one.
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
