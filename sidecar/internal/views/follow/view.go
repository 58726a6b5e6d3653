package follow

import (
	"log/slog"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/internal/views/commits"
	"github.com/weirstream/weir/sidecar/internal/views/index"
	"github.com/weirstream/weir/sidecar/internal/views/query"
	"github.com/weirstream/weir/sidecar/internal/views/snapshots"
)

// Options are what the views of an instance share.
type Options struct {
	Kafka kafka.Options
	// Commits tells which checkpoints of the job are committed.
	Commits *commits.Watcher
	// Memory is for the indexes, and NewDirectory returns an empty directory for one of them.
	Memory       *index.Memory
	NewDirectory func() (index.Directory, error)
	// Revisions lists the revisions that a manifest of this instance's pipeline can have. A Version
	// from any other revision is marked as incomplete.
	Revisions []string
	// ChangeBytes returns the most memory for the latest changes of one view.
	ChangeBytes func() int
	Snapshots   Snapshots
	Copies      Copies
	Logger      *slog.Logger
	// MarkerTimeout replaces markerTimeout unless it is 0.
	MarkerTimeout time.Duration
}

// Version is a view at a committed checkpoint. It is immutable.
type Version struct {
	commits.Cut
	Mark Mark
	Rows *index.Snapshot
	// Incomplete tells why the rows may differ from the job's results, or is empty.
	Incomplete string
	// Undecoded has the keys that Rows lacks, although they may have a row.
	Undecoded Undecoded
	// log has the latest changes of the rows, for Since.
	log *changelog
	// header is for a snapshot of this version. The saver adds its Scope.
	header snapshots.Header
}

// Since returns the changes that lead from an earlier mark to v. It does not need v.Rows.
func (v *Version) Since(from Mark) *Changes { return v.log.between(from, v.Mark) }

// Pin keeps the changes that follow v in memory until unpin is called, within Options.ChangeBytes.
func (v *Version) Pin() (unpin func()) { return v.log.pin(v.Mark.Position) }

// State describes a view at one moment.
type State struct {
	// Version is nil while the view cannot be read.
	Version *Version
	// Loaded is the share of the offsets that the latest load has read.
	Loaded float64
	// Err tells why the view does not advance, or is nil. Failed is true if that is a failure, and
	// false if the view only waits, as for a later checkpoint.
	Err    error
	Failed bool
	// Outdated is closed when Version or Err is replaced.
	Outdated chan struct{}
}

// View is the served copy of a topic. Any goroutine may use it.
type View struct {
	Schema *query.Schema
	mu     struct {
		sync.Mutex
		state State
	}

	topicWarning, snapshotWarning warning
}

// NewView returns a view that has no rows until Run is called.
func NewView(schema *query.Schema) *View {
	v := &View{Schema: schema}
	v.mu.state.Outdated = make(chan struct{})
	return v
}

// State returns the current state. The caller must not read its rows, which may be released at any
// time; Acquire prevents that.
func (v *View) State() State {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.mu.state
}

// Acquire returns the current state. If it has a version, the caller must release its rows.
func (v *View) Acquire() State {
	v.mu.Lock()
	defer v.mu.Unlock()
	if version := v.mu.state.Version; version != nil {
		version.Rows.Retain()
	}
	return v.mu.state
}

// set replaces the state, apart from Loaded. It wakes those who wait for a change, and releases the
// rows of a version that is replaced.
func (v *View) set(next State) {
	v.mu.Lock()
	previous := v.mu.state
	next.Loaded, next.Outdated = previous.Loaded, make(chan struct{})
	v.mu.state = next
	v.mu.Unlock()

	close(previous.Outdated)
	if previous.Version != nil && previous.Version != next.Version {
		previous.Version.Rows.Release()
	}
}

func (v *View) setLoaded(share float64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.mu.state.Loaded = share
}
