package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/sidecar/internal/views/commits"
	"github.com/weirstream/weir/sidecar/internal/views/index"
	"github.com/weirstream/weir/sidecar/internal/views/snapshots"
)

// This file decides when a snapshot of a view is worth its cost, and writes it. restore.go reads
// the snapshots; see Snapshots in doc.go.

const (
	// DefaultSlack is the value of Snapshots.Slack that a job uses. That many records load in less
	// than a second.
	DefaultSlack = 100_000
	// A snapshot is replaced at the age maxSnapshotAge. It becomes unusable once compaction removes
	// records after it, which weir topics create prevents for three days (min.compaction.lag.ms).
	maxSnapshotAge = 24 * time.Hour
	// After a snapshot, the next one waits saveRest times as long as it took, and at most maxSavePause.
	saveRest = 9
	// It also waits so long that the view uploads at most bytesPerSecond.
	bytesPerSecond = 512 << 10
	// The pause after a failure grows from minSavePause to maxSavePause.
	minSavePause, maxSavePause = 10 * time.Second, time.Hour
)

// errUnfit means that a view no longer has a version that may be stored.
var errUnfit = errors.New("the view has no complete version")

// Snapshots configures the snapshots of views. The zero value turns them off.
type Snapshots struct {
	Store *snapshots.Store
	// A snapshot is due once a load would read more than twice the view's rows, plus Slack records.
	Slack int64
	// Coordinates reports whether this instance is the coordinator. The other instances have twice the
	// limits in isDue, so they normally save only the views that the coordinator does not serve.
	Coordinates func() bool
	// NewDirectory returns a local directory in which a snapshot is written before its upload.
	NewDirectory func() (index.Directory, error)
}

// saver writes the snapshots of a view. It has a goroutine of its own, so the view advances meanwhile.
type saver struct {
	Snapshots
	view   *View
	logger *slog.Logger
	// rejected is the last snapshot that the follower could not use. It counts as absent.
	rejected atomic.Pointer[snapshots.Info]
	// known is the newest snapshot that run has seen. It spares run a listing at each commit.
	known snapshots.Info
}

// newest returns the snapshot from which a load of the cut would begin, or the zero Info. A topic
// of at most Slack records loads quickly, so it gets no snapshot.
func (s *saver) newest(ctx context.Context, cut commits.Cut) (snapshots.Info, error) {
	def := s.view.Schema.View
	if s.Store == nil || cut.Position() <= s.Slack {
		return snapshots.Info{}, nil
	}
	info, err := s.Store.Newest(ctx, snapshotName(def), snapshotScope(def, cut))
	if s.isRejected(info) {
		return snapshots.Info{}, err
	}
	return info, err
}

func (s *saver) isRejected(info snapshots.Info) bool {
	rejected := s.rejected.Load()
	return rejected != nil && *rejected == info
}

// replacesRejected reports whether no known snapshot is newer than the rejected one. The instance then
// does not wait for the coordinator, which considers that snapshot valid.
func (s *saver) replacesRejected() bool {
	rejected := s.rejected.Load()
	return rejected != nil && !s.known.Created.After(rejected.Created)
}

// run stores a snapshot whenever one is due, until ctx ends. It looks again after each change of
// the view's state, but first rests, to bound its share of the time (saveRest) and of the network
// (bytesPerSecond). A failure sets a warning, and is retried.
func (s *saver) run(ctx context.Context) {
	retry := backoff.Delay{Min: minSavePause, Max: maxSavePause}
	for {
		state, former, began := s.view.State(), s.known, time.Now()
		err := s.saveIfDue(ctx, state.Version)
		if ctx.Err() != nil {
			return
		}
		rest := min(saveRest*time.Since(began), maxSavePause)
		if s.known != former {
			rest = max(rest, time.Duration(s.known.Bytes/bytesPerSecond)*time.Second)
		}
		if err != nil && !errors.Is(err, errUnfit) {
			s.view.snapshotWarning.set(s.logger, fmt.Sprintf("view %s will load slowly, because its snapshot "+
				"cannot be stored: %v", s.view.Schema.View.Name, err))
			_ = sleep.For(ctx, max(rest, retry.Next())) // the loop sees the end of ctx
			continue
		}

		retry.Reset()
		s.view.snapshotWarning.set(s.logger, "")
		_ = sleep.For(ctx, rest) // the loop sees the end of ctx
		select {
		case <-state.Outdated:
		case <-time.After(maxSavePause): // the snapshot of an idle view ages too
		case <-ctx.Done():
		}
	}
}

// scopeOf returns the snapshotScope of a version, or "" if the version must not be stored. v may be
// nil.
func (s *saver) scopeOf(v *Version) string {
	if v == nil || v.Incomplete != "" {
		return ""
	}
	return snapshotScope(s.view.Schema.View, v.Cut)
}

// isDue reports whether a new snapshot of v is worth its cost. It estimates what a starting
// instance would load: the rows of the last usable snapshot, and the records after it. A snapshot
// is due if that exceeds twice the rows of the view, plus Slack. An instance that does not
// coordinate tolerates more, so that the coordinator normally saves first.
func (s *saver) isDue(v *Version) bool {
	scope := s.scopeOf(v)
	if scope == "" {
		return false
	}
	tolerated, maxAge := v.header.Rows+s.Slack, maxSnapshotAge
	if !s.Coordinates() && !s.replacesRejected() {
		tolerated, maxAge = 2*tolerated, 2*maxAge
	}
	toLoad := v.Position()
	// Without a snapshot, a load reads all offsets, whose number is v.Position. With one, it reads the
	// snapshot's rows in place of the offsets that it covers. The known snapshot counts only if it has
	// the same scope, is younger than maxAge and is not rejected.
	if k := s.known; k.Scope == scope && time.Since(k.Created) < maxAge && !s.isRejected(k) {
		toLoad += k.Rows - k.Position
	}
	return toLoad-v.header.Rows > tolerated
}

// saveIfDue stores a snapshot if isDue says so for v. It first lists the store and decides again,
// because another instance may have stored one meanwhile.
func (s *saver) saveIfDue(ctx context.Context, v *Version) (err error) {
	if !s.isDue(v) {
		return nil
	}
	s.known, err = s.newest(ctx, v.Cut)
	if err != nil || !s.isDue(v) {
		return err
	}

	scratch, err := s.NewDirectory()
	if err != nil {
		return err
	}
	defer scratch.Close()
	write := func(to io.Writer) (snapshots.Info, error) { return s.writeCurrent(ctx, to) }
	if s.known, err = s.Store.Replace(ctx, snapshotName(s.view.Schema.View), scratch.Dir(), write); err != nil {
		return err
	}
	s.logger.Debug("the snapshot of a view is stored", "rows", s.known.Rows, "bytes", s.known.Bytes)
	return nil
}

// writeCurrent writes the view's current version, which may be later than the one that was found
// due. It returns errUnfit if that version must not be stored.
func (s *saver) writeCurrent(ctx context.Context, to io.Writer) (snapshots.Info, error) {
	v := s.view.Acquire().Version
	if v == nil {
		return snapshots.Info{}, errUnfit
	}
	defer v.Rows.Release()

	h := v.header
	h.Scope = s.scopeOf(v)
	if h.Scope == "" {
		return snapshots.Info{}, errUnfit
	}
	err := snapshots.Write(to, h, func(visit snapshots.Visitor) error {
		return v.Rows.Scan(nil, func(key, row []byte) (bool, error) { return true, cmp.Or(ctx.Err(), visit(key, row)) })
	})
	return snapshots.Info{Scope: h.Scope, Position: v.Position(), Rows: h.Rows}, err
}
