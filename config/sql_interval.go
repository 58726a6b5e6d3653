package config

import (
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/sql/syntax"
)

// shortenScriptInterval replaces a checkpoint interval of a script that no transaction could last for.
// Flink jobs often have many minutes, because their results do not wait for a checkpoint.
func (d *document) shortenScriptInterval(c *Config) {
	const key = "checkpoint.interval"
	given := d.script.pipeline.Given[key]
	if given == nil || d.nodes[key] != given || c.Origin(key).Layer != "file" {
		return
	}

	fits := c.Checkpoint.Guarantee != "exactly_once" || c.Kafka.TransactionTimeout >= c.Checkpoint.leastTimeout()
	if fits || c.Checkpoint.Interval <= time.Minute {
		return
	}

	at, _ := d.script.pipeline.Locate(key)
	warning := syntax.Errorf(at, "the job takes a checkpoint each minute, because this interval needs a "+
		"kafka.transaction_timeout of %s", duration.Format(c.Checkpoint.leastTimeout()))
	d.script.warnings = append(d.script.warnings, d.script.fault(*warning))

	c.Checkpoint.Interval = time.Minute
	given.Value = "1m" // a trial run copies the document
}
