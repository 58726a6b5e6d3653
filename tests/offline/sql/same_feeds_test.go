package sql

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/weirstream/weir/app/offline"
)

// quietLimit is how long topics must be quiet at most before all results are complete.
const quietLimit = 30 * time.Second

// ttlFeed is a way in which the records reach a job.
type ttlFeed struct {
	name string
	run  func(*ttlRun, ttlInput)
	// liveThirds is the share of the input that the job gets at the records' own times.
	liveThirds int
}

// written returns the input with the Kafka timestamps that it has in one run of the feed.
func (f ttlFeed) written(input ttlInput, loading ttlLoading, random *rand.Rand) ttlInput {
	switch {
	case loading == alwaysLoaded:
		return input.loadedFrom(0, 3_600_000)
	case loading == alwaysLive || random.IntN(2) == 0:
		return input
	}
	return input.loadedFrom(len(input)*f.liveThirds/3, 0)
}

var ttlFeeds = []ttlFeed{
	{name: "gradual", run: (*ttlRun).gradually, liveThirds: 3},
	{name: "backlog", run: (*ttlRun).backlog},
	{name: "partition_ahead", run: (*ttlRun).partitionAhead},
	{name: "side_ahead", run: (*ttlRun).sideAhead},
	{name: "burst", run: (*ttlRun).burst, liveThirds: 1},
	{name: "regrouped", run: (*ttlRun).regrouped},
}

// ttlRun is a job that is being fed. It does no more work after its first error.
type ttlRun struct {
	job     *offline.Job
	random  *rand.Rand
	crashes bool
	// do runs an action of the job.
	do func(action func(context.Context) error)
}

func (r *ttlRun) write(add func() (int64, error)) {
	r.do(func(context.Context) error {
		_, err := add()
		return err
	})
}

func (r *ttlRun) turns() {
	r.do(func(ctx context.Context) error { return r.job.Step(ctx, r.random.IntN(24)) })
}

func (r *ttlRun) restart() {
	o := r.job.Options()
	if r.crashes {
		o.Subtasks = 1 + r.random.IntN(4)
	}
	r.do(func(context.Context) error { return r.job.Restart(o) })
}

// disturb takes a checkpoint in the middle of the work, and may crash during or after it.
func (r *ttlRun) disturb() {
	r.turns()
	r.do(func(ctx context.Context) error {
		if r.random.IntN(4) > 0 {
			return r.job.Checkpoint(ctx)
		}
		r.job.Trigger()
		return nil
	})
	r.turns()
	if r.crashes && r.random.IntN(2) == 0 {
		r.restart()
	}
}

// rest lets time pass with a checkpoint every two seconds.
func (r *ttlRun) rest(d time.Duration) {
	r.do(r.job.Commit)
	for range d / (2 * time.Second) {
		r.job.Wait(2 * time.Second)
		r.do(r.job.Commit)
	}
}

// writtenAt returns when r reaches Kafka.
func (r ttlRecord) writtenAt() time.Time {
	return time.UnixMilli(int64(lifeStart + max(r.sent, r.loaded)))
}

// gradually writes each record at its time, and lets the job process it before the next one.
func (r *ttlRun) gradually(input ttlInput) {
	for _, rec := range input {
		r.job.SetClock(rec.writtenAt())
		r.do(r.job.Settle)
		r.write(func() (int64, error) { return r.job.Append(rec.table.name, rec.encode(r.job.Now().UnixMilli())) })
		if r.random.IntN(8) == 0 {
			r.disturb()
		}
		r.do(r.job.Settle)
	}
}

// store puts all records into their topics, as lag that the job cannot fetch before deliver. They
// were written live or loaded at once, up to five days ago.
func (r *ttlRun) store(input ttlInput) {
	end := input[len(input)-1].writtenAt()
	r.job.SetClock(end.Add(oneAmong(r.random, 0, time.Hour, 120*time.Hour)))
	for _, rec := range input {
		written := rec.writtenAt()
		r.write(func() (int64, error) { return r.job.AppendHeld(rec.table.name, rec.encode(written.UnixMilli())) })
	}
}

func (r *ttlRun) deliver(input ttlInput) {
	for _, rec := range input {
		r.job.Deliver(rec.table.name, rec.partition)
	}
	for range 3 {
		r.disturb()
	}
}

// deliverAhead lets the job read some partitions to their ends, sometimes for longer than the idle
// period, before it gets the others.
func (r *ttlRun) deliverAhead(input ttlInput, together func(a, b ttlRecord) bool) {
	leader := oneAmong(r.random, input...)
	r.deliver(slices.DeleteFunc(slices.Clone(input), func(rec ttlRecord) bool { return !together(leader, rec) }))
	r.rest(oneAmong(r.random, 0, 0, 24*time.Second))
	r.deliver(slices.DeleteFunc(slices.Clone(input), func(rec ttlRecord) bool { return together(leader, rec) }))
}

func inOneTable(a, b ttlRecord) bool     { return a.table == b.table }
func inOnePartition(a, b ttlRecord) bool { return a.table == b.table && a.partition == b.partition }

// downtime starts the job with all records in its topics. A keyed table without a WATERMARK has a rule
// of its own for the first start, so a job with one has run before.
func (r *ttlRun) downtime(input ttlInput) {
	if slices.ContainsFunc(input, func(rec ttlRecord) bool { return rec.table.keyed && !rec.table.watermark }) {
		r.do(r.job.Commit)
	}
	r.store(input)
	r.restart()
}

func (r *ttlRun) backlog(input ttlInput) {
	r.downtime(input)
	r.deliver(input)
}

func (r *ttlRun) partitionAhead(input ttlInput) {
	r.downtime(input)
	r.deliverAhead(input, inOnePartition)
}

func (r *ttlRun) sideAhead(input ttlInput) {
	r.downtime(input)
	r.deliverAhead(input, inOneTable)
}

// regrouped stops the job while one partition is ahead, and changes the number of key groups.
func (r *ttlRun) regrouped(input ttlInput) {
	r.downtime(input)
	leader := oneAmong(r.random, input...)
	r.deliver(slices.DeleteFunc(slices.Clone(input), func(rec ttlRecord) bool { return !inOnePartition(leader, rec) }))
	r.do(r.job.Commit)
	r.do(r.job.Stop)

	o := r.job.Options()
	o.Groups = oneAmong(r.random, 5, 24)
	r.do(func(context.Context) error { return r.job.Restart(o) })
	r.deliver(slices.DeleteFunc(slices.Clone(input), func(rec ttlRecord) bool { return inOnePartition(leader, rec) }))
}

// burst gives a live job most of its input at once, as after a pause of its machine.
func (r *ttlRun) burst(input ttlInput) {
	first := slices.IndexFunc(input, func(rec ttlRecord) bool { return rec.loaded > 0 })
	if first < 0 {
		first = len(input) / 3
	}
	live, rest := input[:first], input[first:]
	r.gradually(live)
	r.store(rest)
	if r.random.IntN(2) == 0 {
		r.deliver(rest)
	} else {
		r.deliverAhead(rest, inOnePartition)
	}
}
