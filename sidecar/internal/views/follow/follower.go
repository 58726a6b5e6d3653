package follow

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/sidecar/internal/views/commits"
	"github.com/weirstream/weir/sidecar/internal/views/index"
	"github.com/weirstream/weir/sidecar/internal/views/snapshots"
)

// This file has the loop of a view. For each new commit of the job, it brings the local copy of the
// topic (the replica) to that checkpoint's end offsets (the cut), and publishes the result. If the
// copy cannot get there, it loads a new one. A loaded replica also has a changelog: its latest
// changes, kept in memory for the clients that stream the view.

// The pause after a failure grows to maxRetry, or to maxReload if the whole topic must be read again.
const minRetry, maxRetry, maxReload = 100 * time.Millisecond, 5 * time.Second, 5 * time.Minute

// applyCost is about how many times longer it takes to apply a record to a large index than to load
// it into a new one. Applying is slower because it must read the old row.
const applyCost = 5

// waitingError is a reason for which only a later checkpoint can be served.
type waitingError struct{ error }

var (
	errNoCut     = waitingError{errors.New("the job has not yet committed a checkpoint with this view")}
	errMixed     = waitingError{errors.New("a repair or an edit is rewriting its rows")}
	errCompacted = waitingError{errors.New("compaction has passed the last known checkpoint")}
	errStopped   = errors.New("the instance is stopping")
)

// follower advances a view. The goroutine of View.Run owns it.
type follower struct {
	Options
	view *View
	// client and replica are nil until they are needed.
	client  *scan.Client
	replica *replica
	saver   *saver
	keeper  keeper
	// skipsSnapshots is true from the rejection of a snapshot until the end of the load, because
	// newer snapshots may be no better.
	skipsSnapshots bool
	// retention is set together with client.
	retention atomic.Pointer[topicRetention]
	// background has the saver and the poller of retention.
	background sync.WaitGroup

	// retry is the pause after most failures. reload is the longer one after a broken index or a
	// load that was too slow. failures limits the rate of the warnings about both.
	retry, reload backoff.Delay
	failures      seldom.Log
}

// Run follows the topic until ctx ends. It retries after every failure.
func (v *View) Run(ctx context.Context, o Options) {
	o.Logger = o.Logger.With("view", v.Schema.View.Name)
	f := &follower{
		Options: o, view: v, saver: &saver{Snapshots: o.Snapshots, view: v, logger: o.Logger},
		retry: backoff.Delay{Min: minRetry, Max: maxRetry}, reload: backoff.Delay{Min: time.Second, Max: maxReload},
	}
	f.keeper = newKeeper(o.Copies, v.Schema.View)
	defer f.close(ctx)
	defer f.background.Wait()
	if o.Snapshots.Store != nil {
		f.background.Go(func() { f.saver.run(ctx) })
	}

	for ctx.Err() == nil {
		known := o.Commits.State()
		err := f.advance(ctx, known)
		var unusable snapshotError
		switch {
		case ctx.Err() != nil:
		case err == nil:
			f.keepIfDue(ctx)
			f.passMarkers(ctx, known.Commit)
		case errors.As(err, new(copyError)):
			f.Logger.Info("a view cannot use its copy in state.dir; loading again without it", "reason", err)
			f.discard()
			continue
		case errors.As(err, &unusable):
			f.Logger.Warn("a view cannot use a snapshot; loading again without it",
				"file", unusable.snapshot.Name(), "error", err)
			f.saver.rejected.Store(unusable.snapshot)
			// A missing file means that another instance has just replaced the snapshot, so the new
			// one is worth a try.
			f.skipsSnapshots = !errors.Is(unusable.error, checkpoint.ErrNotFound)
			f.discard()
			continue
		case errors.As(err, new(waitingError)):
			v.set(State{Version: v.State().Version, Err: err})
		default:
			f.fail(ctx, err)
			continue
		}

		f.warnOfTopic()
		select {
		case <-known.Outdated:
		case <-time.After(maxRetry): // a read may have found the index broken
		case <-ctx.Done():
		}
	}
}

func (f *follower) close(ctx context.Context) {
	f.view.set(State{Err: errStopped})
	f.keepAtStop(ctx)
	f.closeReplica()
	if f.client != nil {
		f.client.Close()
	}
}

func (f *follower) closeReplica() {
	if f.replica != nil {
		f.replica.index.Close()
		f.replica = nil
	}
}

// discard gives up the replica, if there is one. Its kept copy is no better, and goes with it.
func (f *follower) discard() {
	if f.replica != nil {
		f.keeper.remove()
	}
	f.closeReplica()
}

// fail reports an error and pauses. It discards a replica that cannot read on, so that the next try
// loads a new one. The last version is still served, unless its index is broken.
func (f *follower) fail(ctx context.Context, err error) {
	version, pause := f.view.State().Version, &f.retry
	switch {
	case errors.Is(err, index.ErrBroken):
		f.discard()
		version, pause = nil, &f.reload
	case errors.Is(err, errSlowLoad):
		f.discard()
		pause = &f.reload
	case errors.Is(err, errGap), errors.Is(err, errAnchorReplaced):
		f.discard()
	case scan.IsDenied(err):
		err = fmt.Errorf("the job's Kafka user needs the Read ACL on topic %s: %w", f.view.Schema.View.Topic, err)
	}
	f.failures.Warn(f.Logger, "a view cannot follow its topic; retrying", "error", err)
	f.view.set(State{Version: version, Err: err, Failed: true})
	_ = pause.Sleep(ctx) // Run sees the end of ctx
}

// advance publishes the known commit or a later one. If the view has that commit already, it only
// updates the reason why the view does not advance.
func (f *follower) advance(ctx context.Context, known *commits.State) error {
	if f.replica != nil && f.replica.index.Err() != nil {
		return f.replica.index.Err()
	}
	cut, err := f.cutOf(known)
	switch current := f.view.State().Version; {
	case err != nil:
		return err
	case current == nil || current.Commit != cut.Commit:
		return f.publish(ctx, cut)
	case known.Err != nil:
		return waitingError{known.Err}
	case f.view.State().Err != nil:
		f.view.set(State{Version: current})
	}
	return nil
}

// publish brings a replica to the cut, and makes its rows the view's Version. A replica that is
// still loading may end at a later cut.
func (f *follower) publish(ctx context.Context, cut commits.Cut) (err error) {
	if cut, err = f.prepare(ctx, cut); err != nil {
		return err
	}

	r := f.replica
	if err := r.read(ctx, cut); err != nil {
		return err
	}
	if r.log == nil { // the replica is still loading; finishLoad gives it its changelog
		cut, err = f.finishLoad(ctx, cut)
	} else {
		err = r.sweep(ctx, cut.Position())
	}
	if err != nil {
		return err
	}

	f.keeper.cut = cut
	f.view.set(State{Version: &Version{
		Cut: cut, Rows: r.index.Snapshot(), Incomplete: r.incomplete(cut, f.Revisions, *f.retention.Load()),
		log: r.log, Mark: r.markAt(cut.Position()), header: r.header(cut.Checkpoint),
		Undecoded: r.undecoded.publish(r.topic.Name),
	}})
	r.index.PurgeIfDue()
	f.retry.Reset()
	// Only a replica that has lasted resets this pause. A disk that fails soon after each load
	// would otherwise cause one load after the other.
	if time.Since(r.began) > maxReload {
		f.reload.Reset()
	}
	return nil
}

// cutOf returns the end offsets of the view's topic at the latest known commit. It fails with a
// waitingError if that commit cannot be served.
func (f *follower) cutOf(known *commits.State) (commits.Cut, error) {
	if known.Commit == nil {
		return commits.Cut{}, waitingError{known.Err}
	}
	cut := known.Commit.Cut(f.view.Schema.View)
	switch {
	case len(cut.Ends) == 0:
		return cut, errNoCut
	case cut.Mixed:
		return cut, errMixed
	}
	return cut, nil
}

// readsOn reports whether the current replica should read on to the cut. It should not if it cannot
// reach the cut, or if loading a new one would be faster and give the same rows (see replaceable). A
// backlog that may fit into the changelog is always applied, so that clients who follow the view
// miss no change.
func (f *follower) readsOn(ctx context.Context, cut commits.Cut) bool {
	r := f.replica
	backlog := cut.Position() - r.position()
	// Applying the backlog would take longer than a load, and it would overflow the changelog.
	farBehind := r.indexed && backlog*applyCost > cut.Position() && backlog*changeOverhead > int64(f.ChangeBytes())
	return r.precedes(cut) && (!farBehind || !r.replaceable(ctx))
}

// prepare provides a replica, and returns a cut that it can reach. That is the given cut or a later one.
func (f *follower) prepare(ctx context.Context, cut commits.Cut) (commits.Cut, error) {
	if f.replica != nil && f.readsOn(ctx, cut) {
		return cut, nil
	}
	f.discard()
	if err := f.newReplica(ctx, cut); err != nil {
		return cut, err
	}
	f.warnOfTopic()
	if err := f.reopen(ctx, cut); err != nil || f.replica.reopened {
		return cut, err
	}
	if f.skipsSnapshots {
		return cut, nil
	}

	cut, err := f.restore(ctx, cut)
	if err != nil {
		f.discard() // it may have rows from a snapshot that could not be verified
	}
	return cut, err
}

// newReplica sets f.replica to an empty replica for the topic of the cut. The first call connects
// to Kafka. The view goes on serving its last version, if it has one.
func (f *follower) newReplica(ctx context.Context, cut commits.Cut) (err error) {
	if f.client == nil {
		limited, cancel := context.WithTimeout(ctx, scan.Patience)
		defer cancel()
		if f.client, err = scan.Open(limited, f.Kafka); err != nil {
			return err
		}
		f.client.Logger = f.Logger
		f.watchRetention(ctx)
	}
	o, err := f.indexOptions()
	if err != nil {
		return err
	}
	empty, err := index.Open(o)
	if err != nil {
		return err
	}
	def := f.view.Schema.View
	f.replica = &replica{
		view: f.view, client: f.client, logger: f.Logger, index: empty, decoder: def.NewDecoder(),
		topic: &scan.Topic{Name: def.Topic, ID: cut.TopicID}, next: make([]int64, len(cut.Ends)), began: time.Now(),
		lag: f.lagFromNow(ctx, def.Topic), anchors: make([]snapshots.Anchor, len(cut.Ends)),
		expiry: newExpiry(def.Retention), run: cut.Run, checked: time.Now(),
		markers: markers{ends: make([]int64, len(cut.Ends))},
	}
	f.view.setLoaded(0)
	f.view.set(State{Version: f.view.State().Version})
	return nil
}

// indexOptions returns the options of a new index, which must then be opened.
func (f *follower) indexOptions() (index.Options, error) {
	dir, err := f.NewDirectory()
	if err != nil {
		return index.Options{}, fmt.Errorf("state.dir: %w", err)
	}
	return index.Options{Schema: f.view.Schema, Memory: f.Memory, Directory: dir}, nil
}

// finishLoad makes a new replica fit to be published, and returns the cut that it then has. It
// builds the secondary indexes, checks the gaps, deletes the expired rows and begins the changelog.
// After an error, a later call continues without building the indexes again.
func (f *follower) finishLoad(ctx context.Context, cut commits.Cut) (_ commits.Cut, err error) {
	r := f.replica
	if !r.indexed {
		if cut, err = f.readLatest(ctx, cut); err != nil {
			return cut, err
		}
		if err := r.index.FinishLoad(ctx); err != nil {
			return cut, err
		}
		r.indexed = true
	}

	if cut, err = f.readLatest(ctx, cut); err != nil {
		return cut, err
	}
	if err := r.checkGaps(ctx, cut); err != nil {
		return cut, err
	}

	if err := r.sweep(ctx, cut.Position()); err != nil {
		return cut, err
	}

	r.log = newChangelog(r.markAt(cut.Position()), f.ChangeBytes)
	f.skipsSnapshots = false
	f.view.setLoaded(1)
	f.Logger.Info("a view is loaded", "checkpoint", cut.Checkpoint, "took", time.Since(r.began).Round(time.Millisecond),
		"from_snapshot", r.restored != nil, "from_disk", r.reopened)
	return cut, nil
}

// readLatest reads on to the latest commit, and returns its cut. Each phase of a load can take
// minutes, in which the job and the other instances go on.
func (f *follower) readLatest(ctx context.Context, cut commits.Cut) (commits.Cut, error) {
	if latest, err := f.cutOf(f.Commits.State()); err == nil && f.readsOn(ctx, latest) {
		cut = latest
	}
	return cut, f.replica.read(ctx, cut)
}
