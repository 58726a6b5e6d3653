package config

import (
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/sql/syntax"
)

// shortenScriptInterval lowers a script's checkpoint interval to one minute, with a warning, if the
// interval is longer than that and too long for kafka.transaction_timeout. Scripts from Flink often
// have an interval of many minutes, because their results do not wait for a checkpoint. Without
// this, validation would refuse them.
func (d *document) shortenScriptInterval(c *Config) {
	const key = "checkpoint.interval"
	given := d.script.pipeline.Given[key]
	// Only the script's own value is changed, not one from the pipeline file, a variable or a flag.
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
	given.Value = "1m" // a trial run reads the YAML tree again, and must get the same value
}
