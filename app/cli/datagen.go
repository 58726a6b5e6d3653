package cli

import (
	"bytes"
	"fmt"
	"io"
	"time"

	"github.com/weirstream/weir/app/datagen"
	"github.com/weirstream/weir/app/dev"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/tool/embedded"
)

// This file generates the input of SQL tables with the connector datagen, for weir dev and weir
// playground.

// These limit the bytes that one datagen table generates: in total for weir dev, and per second for
// weir playground.
const maxGeneratedBytes, maxGeneratedBytesPerSecond = 256 << 20, 4 << 20

// datagenTables returns the tables with the connector datagen, by topic.
func datagenTables(c *config.Config, start time.Time) map[string]*datagen.Table {
	tables := map[string]*datagen.Table{}
	for _, s := range c.Spec.Sources {
		if t := c.ScriptTable(s.Name); t != nil && t.Generator != nil {
			tables[s.Topic] = datagen.New(t.Name, t.Generator, start)
		}
	}
	return tables
}

// addGenerated generates the rows of each datagen table for which the user has given no input file,
// and adds them to files under the topic of the table. An endless table is cut off, and a warning
// about that is written to messages.
func addGenerated(files map[string]dev.File, c *config.Config, messages io.Writer) error {
	for topic, table := range datagenTables(c, time.Now()) {
		if _, given := files[topic]; given {
			continue
		}

		table.Bound(func(text string) { writeWarning(messages, text) })
		var records bytes.Buffer
		for !table.Ended() {
			object, at := table.Next()
			fmt.Fprintf(&records, "{\"timestamp\":%d,\"value\":%s}\n", at.UnixMilli(), object)
			if records.Len() > maxGeneratedBytes {
				return fmt.Errorf("%s has more than 256 MiB of rows; lower 'number-of-rows', or use weir sql", topic)
			}
		}
		files[topic] = dev.File{Path: topic, Stream: &records, JSON: true, Envelopes: true}
	}
	return nil
}

// dueRecords returns the next rows of a table that are due by the time now, and stops early at
// maxGeneratedBytesPerSecond. They all go to one partition, which keeps their order.
func dueRecords(table *datagen.Table, now time.Time) (records []embedded.Record) {
	for size := 0; size < maxGeneratedBytesPerSecond && !table.Ended() && !table.Due().After(now); {
		object, at := table.Next()
		records = append(records, embedded.Record{Value: object, Timestamp: at})
		size += len(object)
	}
	return records
}
