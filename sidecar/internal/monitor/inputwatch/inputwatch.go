package inputwatch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/sidecar/retention"
)

// Options are the dependencies of Start.
type Options struct {
	Settings *settings.Settings
	Kafka    *kafka.Cluster
	Catalog  *checkpoint.Catalog
	// Lease tells whether the process is in a crash loop.
	Lease *statedir.Lease
	// LastCommit returns the last committed checkpoint, or failure.ErrNoCheckpoint.
	LastCommit func() (checkpoint.Ref, error)
	// Report receives the result of each check, and nil when the watcher stops.
	Report func([]jobstatus.InputRisk)
}

// watcher checks the input that a restore would read again: the records after the last committed
// checkpoint and after each savepoint.
type watcher struct {
	Options
	// guard checks the input of the checkpoint, and savedGuard that of the savepoints. A savepoint's
	// topics may have been deleted, and an error about those must not fail the check of the
	// checkpoint.
	guard, savedGuard *retention.Guard
	// logged has the last logged risk, by the name of the need and the name of the source.
	logged map[[2]string]logged
	// committed is the checkpoint that a restart would restore, as last read from the store.
	committed struct {
		location  string
		positions []record.Position
	}
	// saved are the positions of savepoints.
	saved map[string][]record.Position
}

const (
	// restartedWithin is the longest time that is assumed between a crash and the next start of the
	// process. Kubernetes backs off for up to five minutes.
	restartedWithin = 10 * time.Minute
	// earlyCheck is the delay of the first check in a crash loop. A process usually has its first
	// commit by then.
	earlyCheck = time.Second
)

// Start checks the input at the partition discovery interval until stop is called. Normally two
// checks are needed to see that the job makes no progress. In a crash loop no process may live that
// long, so the first check runs early, and assumes from the start that the job makes no progress.
func Start(ctx context.Context, o Options) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	// patience is how long a position may stay unchanged before that counts as a stall. It includes
	// the idle interval: if only transaction markers are added to the input, the job is idle, and
	// commits its new offsets only that often.
	patience := 2*o.Settings.Checkpoint.Interval + o.Settings.Checkpoint.IdleInterval
	w := &watcher{
		Options: o, guard: retention.New(o.Kafka, patience), savedGuard: retention.New(o.Kafka, 0),
		logged: map[[2]string]logged{},
	}
	wait := o.Settings.Discovery
	// A process that dies before its second check lives for about two intervals at most, and the
	// next one starts within restartedWithin.
	if o.Lease.CrashLooping(time.Now(), 2*max(wait, o.Settings.Checkpoint.Interval)+restartedWithin) {
		wait = min(wait, earlyCheck)
		w.guard.Suspect()
	}
	var watching sync.WaitGroup
	watching.Go(func() {
		for sleep.For(ctx, wait) == nil {
			// wait is shorter than the usual interval only until the early check has succeeded. That
			// check is retried with backoff, or at the same pace while there is no checkpoint yet.
			err := w.check(ctx)
			if err == nil {
				wait = o.Settings.Discovery
			} else if !errors.Is(err, failure.ErrNoCheckpoint) {
				wait = min(2*wait, o.Settings.Discovery)
			}
			if err != nil && ctx.Err() == nil {
				o.Settings.Logger.Debug("could not check the retention of the input", "error", err)
			}
		}
	})
	return func() {
		cancel()
		watching.Wait()
		o.Report(nil) // another instance reports from now on
	}
}

// checkTimeout bounds one retention check.
const checkTimeout = 30 * time.Second

// check compares the positions that a restore needs with the retention of their topics, and reports
// the risks. The first need is that of the checkpoint, and the rest are those of savepoints.
func (w *watcher) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	needs, err := w.needs(ctx)
	if err != nil {
		return err
	}
	now := time.Now()
	found, err := w.guard.Look(ctx, now, needs[:1])
	if err != nil {
		return err
	}
	saved, err := w.savedGuard.Look(ctx, now, needs[1:])
	if err != nil {
		w.Settings.Logger.Debug("could not check the retention of the input of savepoints", "error", err)
	}
	found = append(found, saved...)
	var list []jobstatus.InputRisk
	for _, r := range found {
		w.logRisk(r, now)
		risk := riskOf(r)
		risk.Routine = w.isRoutine(r)
		list = append(list, risk)
	}
	w.Report(list)
	return nil
}

// isRoutine reports whether r concerns an old savepoint that Weir took by itself. Such a savepoint
// is expected to outlive its input, so it causes no warning.
func (w *watcher) isRoutine(r retention.Risk) bool {
	return checkpoint.IsRoutine(r.Need, slices.Collect(maps.Keys(w.saved)))
}

func riskOf(r retention.Risk) jobstatus.InputRisk {
	risk := jobstatus.InputRisk{
		Savepoint: r.Need, Source: r.Source, Topic: r.Topic, Partition: r.Partition, Position: r.Offset, LogStart: r.First,
		Level: [...]jobstatus.InputLevel{
			retention.Safe: jobstatus.InputSafe, retention.Near: jobstatus.InputNear,
			retention.Urgent: jobstatus.InputUrgent, retention.Gone: jobstatus.InputGone,
		}[r.Level],
	}
	if r.Known {
		left := r.Left.Seconds()
		risk.LeftSeconds = &left
	}
	return risk
}

// storeTimeout bounds the reads from the checkpoint store in one check. The store may be the reason
// that the job is stuck.
const storeTimeout = 10 * time.Second

// needs returns the positions of the last committed checkpoint, without a name, and then those of
// the savepoints. If the store fails, it uses the positions that it read last.
func (w *watcher) needs(ctx context.Context) ([]retention.Need, error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if err := w.readCommitted(ctx); err != nil && w.committed.positions == nil {
		return nil, err
	}
	if err := w.readSaved(ctx); err != nil {
		w.Settings.Logger.Debug("could not read the savepoints", "error", err)
	}
	needs := []retention.Need{{Positions: w.read(w.committed.positions)}}
	for _, name := range slices.Sorted(maps.Keys(w.saved)) {
		needs = append(needs, retention.Need{Name: name, Positions: w.read(w.saved[name])})
	}
	return needs, nil
}

// read returns the positions whose source is still in the pipeline. The other topics may have been
// deleted, and are not queried.
func (w *watcher) read(all []record.Position) (read []record.Position) {
	for _, p := range all {
		if inputs.Continues(w.Settings.Graph, p) {
			read = append(read, p)
		}
	}
	return read
}

// readCommitted reads the positions that a restart would continue from. With transactions, those
// are the positions of the last commit. Without them, a restart may fall back to any retained
// checkpoint, so readCommitted uses the oldest within checkpoint.keep. The checkpoint of an
// automatic savepoint stays longer, but no restart falls back to it.
func (w *watcher) readCommitted(ctx context.Context) error {
	ref, err := w.LastCommit()
	if err == nil && !w.Settings.ExactlyOnce() {
		var refs []checkpoint.Ref
		refs, err = w.Catalog.List(ctx)
		if len(refs) > 0 {
			ref = refs[min(len(refs), max(w.Settings.Checkpoint.Keep, 1))-1]
		}
	}
	if err != nil || ref.Location == w.committed.location {
		return err
	}
	m, err := w.Catalog.Read(ctx, ref.Location, "")
	if err == nil {
		w.committed.location, w.committed.positions = ref.Location, m.Positions
	}
	return err
}

// readSaved reads every savepoint again, because the name of a deleted one may have been reused.
func (w *watcher) readSaved(ctx context.Context) error {
	names, err := w.Catalog.Savepoints(ctx)
	if err != nil {
		return err
	}
	saved := map[string][]record.Position{}
	for _, name := range names {
		s, err := w.Catalog.Savepoint(ctx, name)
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
	w.saved = saved
	return nil
}

// logged is the last risk that was logged for a source.
type logged struct {
	level retention.Level
	at    time.Time
}

// remindAfter is how often the log repeats that retention has deleted, or is about to delete, input
// after the last committed checkpoint. People search for that message hours later, and retention is
// measured in hours or days.
const remindAfter = 10 * time.Minute

// logRisk logs each change of a risk's level once. It repeats risks that can lose results.
func (w *watcher) logRisk(r retention.Risk, now time.Time) {
	at := [2]string{r.Need, r.Source}
	if r.Need != "" && r.Level == retention.Urgent {
		r.Level = retention.Near // savepoints have no separate urgent message
	}
	before := w.logged[at]
	// Only the input of the checkpoint is worth a reminder, and only if it is about to be deleted
	// or gone.
	remind := r.Need == "" && r.Level >= retention.Urgent && now.Sub(before.at) >= remindAfter
	if r.Level == before.level && !remind {
		return
	}
	w.logged[at] = logged{r.Level, now}
	log := w.Settings.Logger.With("source", r.Source, "partition", fmt.Sprintf("%s-%d", r.Topic, r.Partition),
		"position", r.Offset, "log_begins", r.First)
	if r.Need != "" {
		log = log.With("savepoint", r.Need)
	}
	// The time left is shown only if it could be estimated and the input is at risk.
	if r.Known && (r.Level == retention.Near || r.Level == retention.Urgent) {
		log = log.With("left", r.Left)
	}
	switch {
	case r.Need == "":
		logCheckpointRisk(log, r)
	case !w.isRoutine(r):
		logSavepointRisk(log, r)
	case r.Level == retention.Gone:
		log.Info("retention has deleted the input of an old savepoint that Weir took by itself")
	}
}

// logCheckpointRisk logs the level of a risk for the input after the last committed checkpoint.
func logCheckpointRisk(log *slog.Logger, r retention.Risk) {
	switch r.Level {
	case retention.Near:
		log.Warn("retention may delete input before the job has processed it: " +
			"see weir status for what delays the job, and " + keepLonger)
	case retention.Urgent:
		log.Error("retention is about to delete input before the job has processed it, and results would be lost: " +
			keepLonger +
			" now, then see weir status for what delays the job")
	case retention.Gone:
		log.Error("input after the last committed checkpoint is gone: a restart would stop at the gap. " +
			"Do not restart the job as long as weir status " +
			"shows it, and " + keepLonger)
	default:
		log.Info("the job is ahead of retention again")
	}
}

const keepLonger = "raise the retention of the topic (retention.ms, retention.bytes)"

// logSavepointRisk logs at most a warning. The job itself is unaffected, and every savepoint
// eventually outlives its input.
func logSavepointRisk(log *slog.Logger, r retention.Risk) {
	switch r.Level {
	case retention.Near:
		log.Warn("retention will soon delete input that a savepoint needs: create a new savepoint, or " + keepLonger)
	case retention.Gone:
		log.Warn("retention has deleted input that a savepoint needs, so restoring it leaves a gap. " +
			"Create a new savepoint if you need one for a rollback")
	default:
		log.Info("a savepoint can be restored without a gap again")
	}
}
