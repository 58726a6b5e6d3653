// Package layouts remembers which fields the records in the topic of a file sink were produced
// with.
//
// Those fields are the layout, and a period is a range of offsets with one layout. The coordinator
// adds a period before an attempt with another layout writes its first result. The sink can then
// write its backlog with the columns and directories that fit that backlog.
package layouts

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/remote/files"
)

const (
	// version is that of the stored form of a period.
	version = 1
	// maxPeriods limits the periods of one topic. Records before the oldest remaining period are
	// treated as having its layout.
	maxPeriods = 32
)

func noteKey(p *files.Period) string { return fmt.Sprint(p.Topic, " ", p.Number) }

// History holds the periods of a job's topics in its checkpoint store.
type History struct{ notes checkpoint.Notes }

// Of returns the history of a job.
func Of(c *checkpoint.Catalog) History { return History{c.Notes("layouts")} }

// Periods returns the periods of a topic, the oldest first.
func (h History) Periods(ctx context.Context, topic string) (periods []files.Period, err error) {
	texts, err := h.notes.Texts(ctx)
	if err != nil {
		return nil, err
	}

	for _, text := range texts {
		var p files.Period
		switch err := json.Unmarshal([]byte(text), &p); {
		case p.Version > version:
			return nil, fmt.Errorf("notes/layouts in the checkpoint store has the version %d; upgrade Weir", p.Version)
		case err != nil:
			return nil, fmt.Errorf("notes/layouts in the checkpoint store is damaged; remove it: %w", err)
		case p.Topic == topic:
			periods = append(periods, p)
		}
	}
	slices.SortFunc(periods, func(a, b files.Period) int { return cmp.Compare(a.Number, b.Number) })
	return periods, nil
}

// Begin stores next as a new period that starts at the current end of its topic, unless the last
// period has the same layout and topic ID. It sets Version, Number and Starts. extents returns the
// first and the end offset of each partition.
func (h History) Begin(ctx context.Context, next files.Period, extents func() ([]kafka.Extent, error)) error {
	periods, err := h.Periods(ctx, next.Topic)
	if err != nil {
		return err
	}
	if len(periods) > 0 {
		last := periods[len(periods)-1]
		if last.TopicID == next.TopicID && reflect.DeepEqual(last.Layout, next.Layout) {
			return nil
		}
		next.Number = last.Number + 1
	}

	logs, err := extents()
	if err != nil {
		return err
	}
	next.Version = version
	for _, log := range logs {
		next.Starts = append(next.Starts, log.End)
	}

	text, err := json.Marshal(next)
	if err != nil {
		return err
	}
	if err := h.notes.Create(ctx, noteKey(&next), string(text)); err != nil {
		return err
	}
	return h.prune(ctx, append(periods, next), logs)
}

// prune removes the periods whose records are gone, and the oldest ones beyond maxPeriods.
func (h History) prune(ctx context.Context, periods []files.Period, logs []kafka.Extent) error {
	id := periods[len(periods)-1].TopicID
	for ; len(periods) > 1; periods = periods[1:] {
		// The oldest period stays if the limit allows it, the topic has not been recreated since,
		// and the topic may still have records of that period.
		if len(periods) <= maxPeriods && !id.Replaces(periods[0].TopicID) && needsPrevious(&periods[1], logs) {
			return nil
		}
		if err := h.notes.Remove(ctx, noteKey(&periods[0])); err != nil {
			return err
		}
	}
	return nil
}

// needsPrevious reports whether the logs can have records with the layout of the period before p.
// That holds if a partition still begins before p does. It also holds if p is mixed, which means
// that in-flight records of the previous layout may have been written during p.
func needsPrevious(p *files.Period, logs []kafka.Extent) bool {
	for i, start := range p.Starts[:min(len(p.Starts), len(logs))] {
		if logs[i].First < start {
			return true
		}
	}
	return p.Mixed
}
