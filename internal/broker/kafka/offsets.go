package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/IBM/sarama"
)

// This file asks the partition leaders for offsets with ListOffsets: the earliest, the latest, or
// the first at a timestamp.

// TopicPartition names one partition.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// String is topic and number as Kafka's tools write them: views-3.
func (tp TopicPartition) String() string { return fmt.Sprintf("%s-%d", tp.Topic, tp.Partition) }

// Latest and Earliest can be passed to ListOffsets in place of a time in milliseconds since the
// Unix epoch.
const (
	Latest   = sarama.OffsetNewest
	Earliest = sarama.OffsetOldest
)

// The isolation levels of ListOffsets, for packages that do not import sarama.
const (
	ReadCommitted   = sarama.ReadCommitted
	ReadUncommitted = sarama.ReadUncommitted
)

// ListOffsets returns, for each partition, its first or last offset or the first one at or after a
// time (-1 where there is none). With sarama.ReadCommitted the last offset is the last stable one.
// It asks again while leaders move, until ctx ends.
func (c *Cluster) ListOffsets(
	ctx context.Context, parts []TopicPartition, at int64, isolation sarama.IsolationLevel,
) (map[TopicPartition]int64, error) {
	return c.listAll(ctx, parts, offsetQuery{at, isolation, Control})
}

// LastStable returns the last stable offset of each partition. It uses separate connections (the
// purpose Ends), so that it does not queue behind other requests.
func (c *Cluster) LastStable(ctx context.Context, parts []TopicPartition) (map[TopicPartition]int64, error) {
	return c.listAll(ctx, parts, offsetQuery{Latest, ReadCommitted, Ends})
}

// offsetQuery has the arguments of ListOffsets, and the connections to use.
type offsetQuery struct {
	at        int64
	isolation sarama.IsolationLevel
	purpose   Purpose
}

// listAll asks until it has the offset of every partition. It keeps the offsets that it has found
// between tries, and refreshes the metadata when a leader has moved. It fails if ctx ends or if an
// error permits no retry.
func (c *Cluster) listAll(
	ctx context.Context, parts []TopicPartition, q offsetQuery,
) (map[TopicPartition]int64, error) {
	found := make(map[TopicPartition]int64, len(parts))
	try := func() error {
		err := c.listEach(ctx, parts, q, found)
		switch {
		case len(found) == len(parts):
			return nil
		case err == nil:
			return errIncomplete
		}
		return err
	}
	err := Repeat(ctx, "list offsets", try, func(err error) bool {
		class := Classify(ListOffsets, err)
		if class == Refresh {
			_ = c.Refresh(ctx, topicsOf(parts)...) // the retry reports any lasting error
		}
		return class < Fenced // the classes that permit a retry
	})
	if err != nil {
		return nil, err
	}
	return found, nil
}

// StartOffsets returns the offsets at which a read_committed reader starts for Earliest, Latest or a
// timestamp. A partition without a record from that time on starts at its end.
func (c *Cluster) StartOffsets(
	ctx context.Context, parts []TopicPartition, at int64,
) (map[TopicPartition]int64, error) {
	// Earliest and Latest are negative, and timestamps are not.
	if at < 0 {
		return c.ListOffsets(ctx, parts, at, sarama.ReadCommitted)
	}
	// Ask for the ends first. Suppose that the search by time finds nothing, and a record is
	// committed just after it. An end that was read afterwards would lie past that record.
	ends, err := c.ListOffsets(ctx, parts, Latest, sarama.ReadCommitted)
	if err != nil {
		return nil, err
	}
	found, err := c.ListOffsets(ctx, parts, at, sarama.ReadCommitted)
	for p, offset := range found {
		if offset < 0 {
			found[p] = ends[p]
		}
	}
	return found, err
}

var errIncomplete = errors.New("a response does not mention a partition that it was asked for")

func topicsOf(parts []TopicPartition) []string {
	topics := make([]string, len(parts))
	for i, p := range parts {
		topics[i] = p.Topic
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// listOnce asks the leaders once for the partitions that found lacks, and adds their offsets to it.
// Of several errors, it returns the one with the most severe Class.
func (c *Cluster) listOnce(
	ctx context.Context, parts []TopicPartition, q offsetQuery, found map[TopicPartition]int64,
) error {
	requests := map[string]*sarama.OffsetRequest{}
	var worst error
	note := func(err error) {
		if Classify(ListOffsets, err) > Classify(ListOffsets, worst) {
			worst = err
		}
	}
	for _, p := range parts {
		if _, have := found[p]; have {
			continue
		}
		addr, _, err := c.Leader(p.Topic, p.Partition)
		if err != nil {
			note(err)
			continue
		}
		if requests[addr] == nil {
			requests[addr] = &sarama.OffsetRequest{Version: 5, IsolationLevel: q.isolation}
		}
		requests[addr].AddBlock(p.Topic, p.Partition, q.at, 1)
	}

	var mu sync.Mutex // guards found and worst
	ask := func(addr string) {
		resp, err := Call(ctx, c, q.purpose, addr,
			func(b *sarama.Broker) (*sarama.OffsetResponse, error) { return b.GetAvailableOffsets(requests[addr]) })
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			note(fmt.Errorf("list offsets: %w", err))
			return
		}
		note(collect(resp, found))
	}
	var leaders sync.WaitGroup
	for addr := range requests {
		if len(requests) == 1 {
			ask(addr)
		} else {
			leaders.Go(func() { ask(addr) })
		}
	}
	leaders.Wait()
	return worst
}

// collect adds the offsets in a response to found, and returns the errors of the other partitions.
func collect(resp *sarama.OffsetResponse, found map[TopicPartition]int64) error {
	var errs []error
	for topic, blocks := range resp.Blocks {
		for p, b := range maps.All(blocks) {
			tp := TopicPartition{topic, p}
			if b.Err != sarama.ErrNoError {
				errs = append(errs, &Error{Op: "list the offsets of " + tp.String(), Code: b.Err})
				continue
			}
			found[tp] = b.Offset
		}
	}
	return errors.Join(errs...)
}
