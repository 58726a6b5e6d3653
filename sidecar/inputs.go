package sidecar

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/sleep"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/failure"
	"github.com/weirstream/weir/sidecar/retention"
	"github.com/weirstream/weir/topology"
)

// inputs watches, at the coordinator, over the input that a restore reads again: that after the last committed checkpoint, and that after
// each savepoint.
type inputs struct {
	job *Job
	// guard looks at the checkpoint, savedGuard at savepoints, whose topics may be gone.
	guard, savedGuard *retention.Guard
	// told is what the log has said of each source of a checkpoint or savepoint.
	told map[[2]string]told
	// committed is the checkpoint that a restart would go on from, as the store last told.
	committed struct {
		location  string
		positions []record.Position
	}
	// saved are the positions of savepoints.
	saved map[string][]record.Position
}

// risks are what the last look has found. Its zero value is ready.
type risks struct {
	mu   sync.Mutex
	list []admin.InputRisk
}

func (r *risks) set(list []admin.InputRisk) {
	r.mu.Lock()
	r.list = list
	r.mu.Unlock()
}

func (r *risks) fill(s *admin.Status) {
	r.mu.Lock()
	s.Inputs = r.list // which is replaced and never changed
	r.mu.Unlock()
}

const (
	// restartedWithin is how long a process that has died may wait for its next start. Kubernetes takes up to five minutes.
	restartedWithin = 10 * time.Minute
	// earlyLook is when a process looks that may not live long. A start has had its first commit by then, as a rule.
	earlyLook = time.Second
)

// watchInputs looks as often as for new partitions, until stop is called. Where processes keep dying, none may live to the second look, which tells
// who stands still: then the first comes as soon as the checkpoint is known, and their deaths tell.
func (j *Job) watchInputs(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	// An idle job commits the offsets behind new transaction markers only once per idle interval.
	patience := 2*j.settings.Checkpoint.Interval + j.settings.Checkpoint.IdleInterval
	i := &inputs{job: j, guard: retention.New(j.cluster, patience), savedGuard: retention.New(j.cluster, 0), told: map[[2]string]told{}}
	wait := j.settings.Discovery
	if j.lease.CrashLooping(time.Now(), 2*max(wait, j.settings.Checkpoint.Interval)+restartedWithin) {
		wait = min(wait, earlyLook)
		i.guard.Suspect()
	}
	var watching sync.WaitGroup
	watching.Go(func() {
		for sleep.For(ctx, wait) == nil {
			err := i.look(ctx)
			if err == nil {
				wait = j.settings.Discovery
			} else if !errors.Is(err, failure.ErrNoCheckpoint) {
				wait = min(2*wait, j.settings.Discovery)
			}
			if err != nil && ctx.Err() == nil {
				j.settings.Logger.Debug("how long the input stays in Kafka is not known now", "error", err)
			}
		}
	})
	return func() {
		cancel()
		watching.Wait()
		j.risks.set(nil) // another instance tells from now on
	}
}

// inputsTimeout bounds one look at the logs.
const inputsTimeout = 30 * time.Second

func (i *inputs) look(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, inputsTimeout)
	defer cancel()
	needs, err := i.needs(ctx)
	if err != nil {
		return err
	}
	now := time.Now()
	found, err := i.guard.Look(ctx, now, needs[:1])
	if err != nil {
		return err
	}
	saved, err := i.savedGuard.Look(ctx, now, needs[1:])
	if err != nil {
		i.job.settings.Logger.Debug("how long the input of savepoints stays in Kafka is not known now", "error", err)
	}
	found = append(found, saved...)
	var list []admin.InputRisk
	for _, r := range found {
		i.tell(r, now)
		list = append(list, riskOf(r))
	}
	i.job.risks.set(list)
	return nil
}

func riskOf(r retention.Risk) admin.InputRisk {
	risk := admin.InputRisk{
		Savepoint: r.Need, Source: r.Source, Topic: r.Topic, Partition: r.Partition, Position: r.Offset, LogStart: r.First,
		Level: [...]admin.InputLevel{
			retention.Safe: admin.InputSafe, retention.Near: admin.InputNear, retention.Urgent: admin.InputUrgent, retention.Gone: admin.InputGone,
		}[r.Level],
	}
	if r.Known {
		left := r.Left.Seconds()
		risk.LeftSeconds = &left
	}
	return risk
}

// storeTimeout bounds what is asked of the checkpoint store for one look. That may be what holds the job up.
const storeTimeout = 10 * time.Second

// needs are the last committed checkpoint, with no name, and the savepoints. What the store does not tell now is as it was.
func (i *inputs) needs(ctx context.Context) ([]retention.Need, error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if err := i.readCommitted(ctx); err != nil && i.committed.positions == nil {
		return nil, err
	}
	if err := i.readSaved(ctx); err != nil {
		i.job.settings.Logger.Debug("savepoints are not to be read now", "error", err)
	}
	needs := []retention.Need{{Positions: i.read(i.committed.positions)}}
	for _, name := range slices.Sorted(maps.Keys(i.saved)) {
		needs = append(needs, retention.Need{Name: name, Positions: i.read(i.saved[name])})
	}
	return needs, nil
}

// read are those of some positions whose source the pipeline has. The topics of others may be gone, and are not asked for.
func (i *inputs) read(all []record.Position) (read []record.Position) {
	for _, p := range all {
		has := func(s topology.SourceNode) bool { return s.Name == p.Source && s.Topic == p.Topic }
		if slices.ContainsFunc(i.job.settings.Graph.Sources, has) {
			read = append(read, p)
		}
	}
	return read
}

// readCommitted finds out what a restart would go on from. Without transactions that may be any checkpoint that is kept, so the oldest stands
// for them.
func (i *inputs) readCommitted(ctx context.Context) error {
	ref, err := i.job.lastCommit()
	if err == nil && !i.job.settings.ExactlyOnce() {
		var refs []checkpoint.Ref
		if refs, err = i.job.catalog.List(ctx); len(refs) > 0 {
			ref = refs[len(refs)-1]
		}
	}
	if err != nil || ref.Location == i.committed.location {
		return err
	}
	m, err := i.job.catalog.Read(ctx, ref.Location, "")
	if err == nil {
		i.committed.location, i.committed.positions = ref.Location, m.Positions
	}
	return err
}

// readSaved reads each savepoint anew: under the name of one that was deleted there may be another.
func (i *inputs) readSaved(ctx context.Context) error {
	names, err := i.job.catalog.Savepoints(ctx)
	if err != nil {
		return err
	}
	saved := map[string][]record.Position{}
	for _, name := range names {
		s, err := i.job.catalog.Savepoint(ctx, name)
		damaged := (*checkpoint.CorruptError)(nil)
		switch {
		case err == nil:
			saved[name] = s.Positions
		case errors.Is(err, checkpoint.ErrNotFound), errors.Is(err, checkpoint.ErrVersion), errors.As(err, &damaged):
			// weir savepoint list says what is wrong with it
		default:
			return err
		}
	}
	i.saved = saved
	return nil
}

// told is what the log has said last of a source.
type told struct {
	level retention.Level
	at    time.Time
}

// remindAfter is how often the log repeats that input after the last committed checkpoint is about to go, or has gone. That is what people look for hours
// later, and retention is set in hours and days.
const remindAfter = 10 * time.Minute

// tell says once what has become worse or is over. What can cost results it goes on saying.
func (i *inputs) tell(r retention.Risk, now time.Time) {
	at := [2]string{r.Need, r.Source}
	if r.Need != "" && r.Level == retention.Urgent {
		r.Level = retention.Near // there is nothing more to say of a savepoint
	}
	before := i.told[at]
	remind := r.Need == "" && r.Level >= retention.Urgent && now.Sub(before.at) >= remindAfter
	if r.Level == before.level && !remind {
		return
	}
	i.told[at] = told{r.Level, now}
	log := i.job.settings.Logger.With("source", r.Source, "partition", fmt.Sprintf("%s-%d", r.Topic, r.Partition), "position", r.Offset, "log_begins", r.First)
	if r.Need != "" {
		log = log.With("savepoint", r.Need)
	}
	if r.Known && (r.Level == retention.Near || r.Level == retention.Urgent) {
		log = log.With("left", r.Left)
	}
	if r.Need != "" {
		tellOfSavepoint(log, r)
		return
	}
	switch r.Level {
	case retention.Near:
		log.Warn("input may leave Kafka before the job has processed it: see weir status for what holds the job up, and " + keepLonger)
	case retention.Urgent:
		log.Error("input is about to leave Kafka before the job has processed it, and results would be lost: " + keepLonger +
			" at once, then see weir status for what holds the job up")
	case retention.Gone:
		log.Error("input after the last committed checkpoint is gone: a restart would stop at the gap. Do not restart the job as long as weir status " +
			"shows it, and " + keepLonger)
	default:
		log.Info("the job is ahead of what leaves Kafka again")
	}
}

const keepLonger = "keep the topic longer (retention.ms, retention.bytes)"

// tellOfSavepoint warns and no more: the job itself goes on, and each savepoint gets too old some day.
func tellOfSavepoint(log *slog.Logger, r retention.Risk) {
	switch r.Level {
	case retention.Near:
		log.Warn("a savepoint can soon be restored with a gap in its input only: make a new one, or " + keepLonger)
	case retention.Gone:
		log.Warn("a savepoint can be restored with a gap in its input only: records after it are gone. Make a new one if it is your way back")
	default:
		log.Info("a savepoint can be restored without a gap again")
	}
}
