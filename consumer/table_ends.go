package consumer

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/record"
)

// Before records of a stream are looked up in a table, the table must be read to its present end.
// The subtasks do that in numbered rounds; see hold.go. For each round, this file asks the leaders
// where the tables end. That offset is the goal of a partition.

// tableEnds finds the offsets to which a round must read the tables of lookups. One request serves all
// lanes. The end offset in a table's last fetch response is not enough: that response may predate
// the stream's record, and so miss a change that the record must see.
type tableEnds struct {
	// sources is true at the index of each source that is a table of a lookup. HoldStreams sets it.
	sources atomic.Pointer[[]bool]
	// wanted is the last round that a lane has asked for. found is the one that partition.goal is set for.
	wanted, found atomic.Int64
	// wake tells findTableEnds that a new round is wanted.
	wake chan struct{}
	// fails rate-limits the warnings about failed requests, and ahead those about a producer's
	// clock that is ahead (see dating.go).
	fails, ahead seldom.Log
}

// TablesRead reports whether the lane has polled its partitions of tables up to their goals for a
// round. The first call for a round, by any lane, starts the request for the last stable offsets,
// which become the goals. The result is false until they are known, and the subtask is then woken.
// A round must not begin before all lanes have finished the previous one.
func (l *Lane) TablesRead(round int64) bool {
	ends := &l.consumer.tables
	if ends.wanted.Swap(round) != round {
		signal(ends.wake)
	}
	return ends.found.Load() == round && !slices.ContainsFunc(l.partitions(), (*partition).isBeforeGoal)
}

// Awaits reports whether TablesRead waits for records of a partition.
func (l *Lane) Awaits(at record.SourcePartition) bool {
	p := l.partition(at)
	return p != nil && p.isBeforeGoal()
}

func (p *partition) isBeforeGoal() bool { return p.stats.polled.Load() < p.goal.Load() }

// needsFetch reports whether a round waits for records that are not fetched yet.
func (p *partition) needsFetch() bool { return p.stats.fetched.Load() < p.goal.Load() }

// findTableEnds serves TablesRead until ctx ends.
func (c *Consumer) findTableEnds(ctx context.Context) error {
	ends := &c.tables
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-ends.wake:
		}

		round := ends.wanted.Load()
		for !c.setGoals(ctx) {
			if err := sleep.For(ctx, unheldPause); err != nil {
				return err
			}
		}
		ends.found.Store(round)
		for _, l := range c.lanes {
			if l.hold.streams.Load() != nil {
				c.opts.Wake(l.subtask)
			}
		}
	}
}

// setGoals asks the leaders for the ends of the tables, and reports whether all have answered. It
// stores each end as the goal of its partition. If a goal is not fetched yet, it tells the holder
// to skip the delay before its next fetch.
func (c *Consumer) setGoals(ctx context.Context) bool {
	isTable := *c.tables.sources.Load()
	parts := c.partitionsWhere(func(p *partition) bool {
		return isTable[p.at.Source] && !p.exhausted()
	})
	asking, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	ends, err := c.cluster.LastStable(asking, slices.Collect(maps.Keys(parts)))
	if err != nil && ctx.Err() == nil {
		c.tables.fails.Warn(c.opts.Logger, "cannot get the end offsets of the tables of lookups, trying again", "error", err)
	}

	for tp, end := range ends {
		for _, p := range parts[tp] {
			p.goal.Store(p.bound.limit(end))
			if holder := p.flow.holder.Load(); holder != nil && p.needsFetch() {
				signal(holder.hurry)
			}
		}
	}
	return err == nil
}
