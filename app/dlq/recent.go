package dlq

import (
	"cmp"
	"context"
	"fmt"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/app/recent"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/topology"
)

// Recent reads the newest dead letters of a job for its admin API. It implements
// admin.DeadLetterReader.
type Recent struct {
	reader *recent.Reader
	graph  *topology.Graph
}

// NewRecent returns the reader of a pipeline's dead-letter and late topics.
func NewRecent(o kafka.Options, g *topology.Graph) *Recent {
	return &Recent{reader: recent.NewReader(o), graph: g}
}

// Latest returns the job's dead letters among the last records of each topic, newest first.
func (r *Recent) Latest(ctx context.Context) ([]admin.DeadLetter, error) {
	var all []admin.DeadLetter
	err := r.reader.Each(ctx, Topics(r.graph), func(t *scan.Topic, record *scan.Record) error {
		// Dead letters that name no job count as this job's.
		if l, ok := parseLetter(t, record); ok && cmp.Or(l.job, r.graph.Job) == r.graph.Job {
			all = append(all, l.summary())
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("cannot read dead letters: %w", err)
	}
	return all, nil
}

func (l *letter) summary() admin.DeadLetter {
	d := admin.DeadLetter{
		Position: l.at.String(), Timestamp: recent.Timestamp(l.timestamp), Operator: l.step, Error: l.message,
		Key: recent.Excerpt(l.record.Key), Value: recent.Excerpt(l.record.Value), Location: l.location,
	}
	if l.origin.Topic != "" {
		d.Origin = l.origin.String()
	}
	return d
}
