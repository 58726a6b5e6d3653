package statedir

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/private"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/statestore"
)

// Lease is the exclusive right to use the state directory of a job. Without it a second process
// would empty the directory while the first still uses it. The kernel releases the lock when the
// process ends.
type Lease struct {
	// mu guards file and content between NoteCommit and Renew.
	mu sync.Mutex
	// file is the locked lease file. It is nil for a lease without a directory; see TakeLease.
	file *os.File
	// id identifies the directory across restarts.
	id string
	// content is what the file says. Only take, NoteCommit and NoteStop write it.
	content leaseContent
	// noted is a copy of content.Committed that can be read without the lock.
	noted atomic.Bool
	// acceptsLoss is true while --accept-loss has the present result of LossOfCheckpoints. mu guards it.
	acceptsLoss bool
	// died has the start times of the latest processes that ended without a graceful shutdown,
	// oldest first. It has at most loopDeaths of them.
	died []time.Time
}

// leaseContent is the content of the lease file.
type leaseContent struct {
	ID string `json:"id"`
	// PID and Instance are of the process that took the lease last.
	PID      int    `json:"pid"`
	Instance string `json:"instance"`
	// Committed is true if the job has committed a checkpoint since the directory was created.
	Committed bool `json:"committed,omitempty"`
	// Losses counts the consents to an empty checkpoint store that the job has had on this machine.
	Losses int `json:"losses,omitempty"`
	// Starts are the start times of the processes since the last graceful shutdown, oldest first.
	// At most loopDeaths are kept.
	Starts []time.Time `json:"starts,omitempty"`
}

// loopDeaths is the number of consecutive crashes that indicates a crash loop.
const loopDeaths = 2

const leaseFile = "instance.lock"

// TakeLease locks the state directory. It returns a *failure.AnotherInstanceError if another
// process holds the lease. A job that keeps its state in memory needs no directory. For such a job,
// TakeLease ignores any other error, and returns a lease that locks nothing.
func TakeLease(s *settings.Settings) (*Lease, error) {
	l, err := openLease(s)
	if s.State.Backend == statestore.Memory && err != nil && !errors.As(err, new(*failure.AnotherInstanceError)) {
		return &Lease{id: newLeaseID()}, nil
	}
	return l, err
}

// openLease creates the job's directory and the lease file if they are missing, and takes the lock.
func openLease(s *settings.Settings) (*Lease, error) {
	dir := filepath.Join(s.State.Dir, s.Job)
	if err := os.MkdirAll(dir, private.DirMode); err != nil {
		return nil, failure.WrapDirectory("state.dir", err)
	}
	private.Restrict(dir)
	f, err := os.OpenFile(filepath.Join(dir, leaseFile), os.O_RDWR|os.O_CREATE, private.FileMode)
	if err != nil {
		return nil, failure.WrapDirectory("state.dir", err)
	}
	l := &Lease{file: f}
	if err := l.take(s); err != nil {
		l.Release()
		return nil, err
	}
	return l, nil
}

// take locks the file, or returns an error that names the process that holds it. It keeps the ID of
// the directory, and records this process and its start time.
func (l *Lease) take(s *settings.Settings) error {
	err := syscall.Flock(int(l.file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	var content leaseContent
	if text, readErr := io.ReadAll(l.file); readErr == nil {
		_ = json.Unmarshal(text, &content) // unreadable content is replaced
	}
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return &failure.AnotherInstanceError{
			Job: s.Job, Name: fmt.Sprintf("instance %s, process %d on this machine", content.Instance, content.PID),
			Evidence: "it uses the directory " + filepath.Dir(l.file.Name()), Stays: true,
		}
	}
	if err != nil {
		return fmt.Errorf("state.dir: lock %s: %w", l.file.Name(), err)
	}
	if len(content.ID) != checkpoint.InstanceIDLength {
		content.ID = newLeaseID()
	}
	l.id, content.PID, content.Instance = content.ID, os.Getpid(), s.Instance
	l.died = content.Starts
	content.Starts = append(content.Starts, time.Now())
	content.Starts = content.Starts[max(0, len(content.Starts)-loopDeaths):]
	l.content = content
	l.noted.Store(content.Committed)
	l.acceptsLoss = s.AcceptsLoss(lossOfCheckpoints(s, content.Losses))
	return l.write()
}

// Renew takes the lease again, with the same ID, if the state directory has been removed. It fails
// as TakeLease does.
func (l *Lease) Renew(s *settings.Settings) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.file == nil || !wasRemoved(l.file) {
		return nil
	}

	renewed, err := TakeLease(s)
	if err != nil || renewed.file == nil {
		return err
	}
	l.Release()
	l.file = renewed.file
	return l.write()
}

// wasRemoved reports whether the name of an open file leads to another file, or to none.
func wasRemoved(f *os.File) bool {
	named, err := os.Stat(f.Name())
	if err != nil {
		return errors.Is(err, os.ErrNotExist)
	}
	open, err := f.Stat()
	return err == nil && !os.SameFile(open, named)
}

// NoteCommit records that the job has committed a checkpoint. If a later process finds the
// checkpoint store empty, it can thus tell that checkpoints were lost, and that this is not a first
// start. Any goroutine may call it.
func (l *Lease) NoteCommit() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.file == nil || l.noted.Swap(true) && !l.acceptsLoss {
		return
	}
	if l.acceptsLoss {
		l.content.Losses++
		l.acceptsLoss = false
	}
	l.content.Committed = true
	_ = l.write() // on failure, a later process just cannot explain an empty store
}

// LossOfCheckpoints returns the value of --accept-loss for an empty checkpoint store. Such a store
// has no fact that tells one loss from the next. So the value changes at the first commit of a
// process that has it.
func (l *Lease) LossOfCheckpoints(s *settings.Settings) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return lossOfCheckpoints(s, l.content.Losses)
}

func lossOfCheckpoints(s *settings.Settings, earlier int) string {
	return consent.Value(failure.Checkpoints, consent.ID("empty", s.Job, earlier))
}

// NoteStop records a graceful shutdown. No other goroutine may use the lease by then.
func (l *Lease) NoteStop() {
	if l.file != nil {
		l.content.Starts = nil
		_ = l.write() // on failure, the stop just counts as a crash
	}
}

// CrashLooping reports whether the last loopDeaths processes all crashed, and in quick succession:
// the average time from one start to the next, with now as the last start, does not exceed the
// parameter apart.
func (l *Lease) CrashLooping(now time.Time, apart time.Duration) bool {
	return len(l.died) >= loopDeaths && now.Sub(l.died[0]) <= loopDeaths*apart
}

// write overwrites the content in one call, and pads it with spaces to the old length. It does not
// truncate, because a kill could then leave the file empty and lose the ID.
func (l *Lease) write() error {
	text, err := json.Marshal(l.content)
	if err != nil {
		return err
	}
	before, err := l.file.Stat()
	if err != nil {
		return err
	}
	blanks := strings.Repeat(" ", max(0, int(before.Size())-len(text)-1))
	_, err = l.file.WriteAt(append(text, blanks+"\n"...), 0)
	return err
}

func newLeaseID() string { return strings.ToLower(rand.Text()[:checkpoint.InstanceIDLength]) }

// Release unlocks the state directory.
func (l *Lease) Release() {
	if l.file != nil {
		_ = l.file.Close() // releases the lock
	}
}

// ID identifies the state directory. It stays the same across restarts.
func (l *Lease) ID() string { return l.id }

// HasCommitted reports whether the job has committed a checkpoint since the directory was created.
func (l *Lease) HasCommitted() bool { return l.noted.Load() }
