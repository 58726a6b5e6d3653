package cli

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/app/datagen"
	"github.com/weirstream/weir/app/dev"
	"github.com/weirstream/weir/app/generate"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/topology"
)

// generatedFeed generates the records of the playground's input topics that got none from a file.
type generatedFeed struct {
	// sources holds the generator of each topic.
	sources map[string]namedGenerator
	// tables holds the datagen table of each topic.
	tables map[string]*datagen.Table
	// rate is the number of records per second for each of sources.
	rate       int
	partitions int32
	messages   io.Writer
}

// namedGenerator is a generator with the name of its source, for warnings.
type namedGenerator struct {
	*generate.Source
	name string
}

// newFeed chooses a generator for each input topic without records. A datagen table keeps its own
// rate, up to maxRate. Other topics get rate records per second, unless the job itself writes them.
func newFeed(c *config.Config, o dev.Options, rate int, messages io.Writer) *generatedFeed {
	f := &generatedFeed{map[string]namedGenerator{}, map[string]*datagen.Table{}, rate, o.Partitions, messages}
	tables := datagenTables(c, time.Now())
	for _, topic := range slices.Sorted(maps.Keys(o.Inputs)) {
		if table := tables[topic]; table != nil && len(o.Inputs[topic].Records()) == 0 {
			table.PerSecond = min(table.PerSecond, maxRate)
			f.tables[topic] = table
			f.announce(topic, int(table.PerSecond))
			continue
		}
		// Generate nothing with --rate 0, for a topic that has a file's records, or for a topic
		// that one of the job's own sinks writes.
		if rate == 0 || len(o.Inputs[topic].Records()) > 0 || slices.Contains(c.Graph.IntermediateTopics(), topic) {
			continue
		}
		i := slices.IndexFunc(c.Graph.Sources, func(s topology.SourceNode) bool { return s.Reads(topic) })
		name := c.Graph.Sources[i].Name
		source, err := generate.New(&c.Spec, i, c.ScriptTable(name), o.Schemas.Encoder(name))
		if err != nil {
			f.warn(name, err)
			continue
		}
		f.sources[topic] = namedGenerator{source, name}
		f.announce(name, rate)
	}
	return f
}

func (f *generatedFeed) announce(source string, rate int) {
	fmt.Fprintf(f.messages, "generating %s a second for source %s\n", render.Count(rate, "record"), source)
}

// next returns the records of one second. It drops a generator whose records do not fit the schema.
func (f *generatedFeed) next(now time.Time) dev.Batch {
	batch := dev.Batch{}
	for topic, table := range f.tables {
		batch[topic] = dueRecords(table, now)
	}
	for topic, s := range f.sources {
		records, err := s.Next(f.rate, now, f.partitions)
		if err != nil {
			f.warn(s.name, err)
			delete(f.sources, topic)
			continue
		}
		batch[topic] = records
	}
	return batch
}

func (f *generatedFeed) warn(source string, cause error) {
	writeWarning(f.messages,
		fmt.Sprintf("no records are generated for source %s: %v; use --input %[1]s=PATH or weir produce",
			source, cause))
}
