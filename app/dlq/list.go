package dlq

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/topology"
)

// Topics returns the topics to which a pipeline writes failed records or late records, sorted.
func Topics(g *topology.Graph) []string {
	var topics []string
	add := func(p *topology.ErrorPolicy) {
		if p != nil && p.Policy == topology.DeadLetter {
			topics = append(topics, p.Topic)
		}
	}
	for i := range g.Sources {
		add(&g.Sources[i].OnError)
		add(g.Sources[i].OnLate)
	}
	for i := range g.Operators {
		add(g.Operators[i].OnError)
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// Queue is a set of dead-letter topics of one job, which are listed or redriven together.
type Queue struct {
	Client *scan.Client
	Graph  *topology.Graph
	// Topics are some or all of the result of [Topics].
	Topics []string
	// Show gets a line of progress for the user, such as how many records were read. It is called
	// often.
	Show func(text string)
}

// Listing has the dead letters of a queue, grouped by cause.
type Listing struct {
	Topics []string `json:"topics"`
	Causes []*Cause `json:"causes"`
	// Foreign counts the records that are not dead letters of this job.
	Foreign int `json:"foreign"`
}

// List reads the queue up to its current end.
func (q *Queue) List(ctx context.Context) (*Listing, error) {
	s, err := q.snapshot(ctx)
	if err != nil {
		return nil, err
	}
	all := causes{}
	foreign, err := q.each(ctx, s, func(l *letter) { all.add(l, s.done.covers(l.at, l.origin)) })
	return &Listing{Topics: q.Topics, Causes: all.sorted(), Foreign: foreign}, err
}

// snapshot has the end offsets of a queue's topics, and what had been redriven at that moment.
type snapshot struct {
	topics []*scan.Topic
	done   *progress
}

// snapshot describes the dead-letter topics, and reads the progress topic. If that topic does not
// exist, nothing has been redriven yet.
func (q *Queue) snapshot(ctx context.Context) (*snapshot, error) {
	s := &snapshot{done: newProgress()}
	for _, name := range q.Topics {
		t, err := q.Client.Describe(ctx, name)
		if err != nil {
			return nil, err
		}
		s.topics = append(s.topics, t)
	}
	t, err := q.Client.Describe(ctx, ProgressTopic(q.Graph.Job))
	if errors.Is(err, scan.ErrNoTopic) {
		return s, nil
	} else if err != nil {
		return nil, err
	}
	// The progress topic has a single partition, and Spans[0].To is its end offset.
	return s, s.done.read(ctx, q.Client, t, t.Spans[0].To)
}

// showEvery is the number of records between two calls of Queue.Show.
const showEvery = 1000

// each calls visit with each dead letter of the job, and returns the number of other records.
func (q *Queue) each(ctx context.Context, s *snapshot, visit func(*letter)) (foreign int, err error) {
	for _, t := range s.topics {
		var read, most int64
		for _, span := range t.Spans {
			most += span.To - span.From
		}
		err := q.Client.Each(ctx, t, t.Spans, func(r *scan.Record) error {
			read++
			if read%showEvery == 0 {
				q.Show(fmt.Sprintf("reading %s: %d of at most %d records", t.Name, read, most))
			}
			// Jobs may share a dead-letter topic. Dead letters that name no job count as this job's.
			if l, ok := parseLetter(t, r); ok && (l.job == "" || l.job == q.Graph.Job) {
				visit(&l)
			} else {
				foreign++
			}
			return nil
		})
		if err != nil {
			return 0, err
		}
	}
	return foreign, nil
}
