package inputs

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/mutablenotes"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// The start of a source applies only until it has stored offsets. A user who changes it later may
// expect the job to read from there. So the job saves its starts in a note, which is a small text
// file in the checkpoint store, and warns of such a change.

// The kind and the key of the note that has Starts as JSON. The key has the version of that format.
const startsKind, startsKey = "sources", "starts-1"

// Starts has the start of each source, by name. It leaves out the default start.
type Starts map[string]string

// StartsOf returns the starts of a pipeline.
func StartsOf(g *topology.Graph) Starts {
	starts := Starts{}
	for i := range g.Sources {
		if start := g.Sources[i].Start; start != (topology.Start{}) {
			start.At = start.At.UTC()
			starts[g.Sources[i].Name] = start.String()
		}
	}
	return starts
}

// ReadStarts returns the starts with which the job has last run. Without a note, each source counts
// as having had the default start.
func ReadStarts(ctx context.Context, catalog *checkpoint.Catalog) (Starts, error) {
	text, err := mutablenotes.Of(catalog, startsKind).Get(ctx, startsKey)
	if err != nil {
		return nil, err
	}

	var starts Starts
	_ = json.Unmarshal([]byte(text), &starts) // a damaged note counts as absent, which costs only a warning
	return starts, nil
}

// Write stores s as the starts with which the job runs.
func (s Starts) Write(ctx context.Context, catalog *checkpoint.Catalog) error {
	text, _ := json.Marshal(s) // strings cannot fail to be written
	return mutablenotes.Of(catalog, startsKind).Replace(ctx, startsKey, string(text))
}

// Ignored returns a warning for each source of g that has another start than in s, but continues from
// the positions.
func (s Starts) Ignored(g *topology.Graph, positions []record.Position) (changes []topology.Change) {
	now, resuming := StartsOf(g), Resuming(g, positions)
	for i := range g.Sources {
		name := g.Sources[i].Name
		if !resuming[name] || now[name] == s[name] {
			continue
		}

		reason := fmt.Sprintf("the start of source %s (%s) has no effect, because the source continues from its "+
			"stored offsets; weir rebuild computes the state again from the earliest offsets or a fixed time; "+
			"otherwise give the job a new name, or keep the state and use --seek",
			name, duration.Shorten(cmp.Or(now[name], topology.Start{}.String())))
		changes = append(changes, topology.Change{Operator: name, Fate: verb.Kept, Warning: true, Reason: reason})
	}
	return changes
}
