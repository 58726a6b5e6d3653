// Package snapshots keeps the rows of views in the checkpoint store, so that an instance which
// loads a view can start from them, instead of reading the view's topic from its beginning. Package
// follow decides when a snapshot is written, and whether it is valid.
package snapshots

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/progress"
	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/sidecar/internal/instance/osprocess"
)

const (
	// The snapshots of a job may take maxBytes, or maxKafkaBytes if the checkpoint store is a
	// topic.
	maxBytes, maxKafkaBytes = 16 << 30, 1 << 30
	// A new snapshot may take the free space of a disk divided by diskShare.
	diskShare = 4
	// Reading a snapshot fails if the store does not respond for readTimeout. replaceTimeout limits
	// the writing and the upload of one snapshot.
	readTimeout, replaceTimeout = 30 * time.Second, time.Hour
)

var errSilent = errors.New("the checkpoint store does not respond")

// Info describes a snapshot. The name of its file has all fields.
type Info struct {
	// View identifies the view, and Scope everything else on which its rows depend. Both come from Digest.
	View, Scope string
	// Position is the sum of Header.Ends.
	Position, Rows, Bytes int64
	Created               time.Time
}

// labelFormat has View, Scope, Position, Rows and Bytes of an Info.
const labelFormat = "%16s-%16s-%d-%d-%d"

func (i Info) file() checkpoint.ViewFile {
	label := fmt.Sprintf(labelFormat, i.View, i.Scope, i.Position, i.Rows, i.Bytes)
	return checkpoint.ViewFile{Created: i.Created, Label: label}
}

// Name returns the name of the file below the job's directory in the checkpoint store.
func (i Info) Name() string {
	return fmt.Sprintf("views/%013d-%s", i.Created.UnixMilli(), i.file().Label)
}

// Digest returns a short digest of the values, as %v prints them, and of the version of the file
// format.
func Digest(values ...any) string { return digest.Of(fmt.Appendf([]byte(magic), "%v", values))[:16] }

// Store has the snapshots of a job. Any goroutine may use it.
type Store struct {
	// Budget limits the bytes of the newest snapshots of all views.
	Budget int64
	// dir is empty unless the store is a directory.
	dir     string
	catalog func() *checkpoint.Catalog
	// writing lets one view of the instance write at a time.
	writing chan struct{}
}

// NewStore returns the snapshots in the checkpoint store at l. It does no I/O, and does not call
// catalog.
func NewStore(l checkpoint.Location, catalog func() *checkpoint.Catalog) *Store {
	s := &Store{Budget: maxBytes, dir: l.Dir, catalog: catalog, writing: make(chan struct{}, 1)}
	if l.Kafka != nil {
		s.Budget = maxKafkaBytes
	}
	return s
}

// list returns the snapshots of all views. It skips the files whose names it cannot parse.
func (s *Store) list(ctx context.Context) (all []Info, _ error) {
	ctx, cancel := progress.WithTimeout(ctx, readTimeout, errSilent)
	defer cancel()
	files, err := s.catalog().ViewFiles(ctx)
	for _, f := range files {
		i := Info{Created: f.Created}
		if _, err := fmt.Sscanf(f.Label, labelFormat, &i.View, &i.Scope, &i.Position, &i.Rows, &i.Bytes); err == nil {
			all = append(all, i)
		}
	}
	return all, err
}

// Newest returns the latest snapshot of a view with a scope, or the zero Info.
func (s *Store) Newest(ctx context.Context, view, scope string) (Info, error) {
	all, err := s.list(ctx)
	for _, i := range slices.Backward(all) {
		if i.View == view && i.Scope == scope {
			return i, err
		}
	}
	return Info{}, err
}

// Read opens a stored snapshot, and reads it with the function Read. It fails if the store is
// silent for readTimeout.
func (s *Store) Read(ctx context.Context, i Info, begin func(Header) error, visit Visitor) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(readTimeout, func() { cancel(errSilent) })
	defer silence.Stop()

	file, err := s.catalog().OpenViewFile(ctx, i.file())
	if err != nil {
		return err
	}
	defer file.Close()
	return Read(timedReader{file, silence}, begin, visit)
}

// timedReader runs the timer for readTimeout only while it waits for the store. Between reads, the
// caller may wait for its own disk, which must not count as silence of the store.
type timedReader struct {
	from    io.Reader
	silence *time.Timer
}

func (r timedReader) Read(p []byte) (int, error) {
	r.silence.Reset(readTimeout)
	defer r.silence.Stop()
	return r.from.Read(p)
}

// Replace stores a snapshot of a view, and then removes its former ones. write fills a file in the
// empty directory scratch, and returns the Scope, Position and Rows of the snapshot.
func (s *Store) Replace(ctx context.Context, view, scratch string, write func(io.Writer) (Info, error)) (Info, error) {
	select {
	case s.writing <- struct{}{}:
		defer func() { <-s.writing }()
	case <-ctx.Done():
		return Info{}, ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, replaceTimeout)
	defer cancel()
	stored, err := s.list(ctx)
	if err != nil {
		return Info{}, err
	}
	former := slices.DeleteFunc(slices.Clone(stored), func(i Info) bool { return i.View != view })
	// The view's newest snapshot stays until the new one is stored. Older ones are removed first,
	// so that failed removals cannot fill the store.
	newest := max(len(former)-1, 0)
	if err := s.remove(ctx, former[:newest]); err != nil {
		return Info{}, err
	}

	path := filepath.Join(scratch, "snapshot")
	i, err := writeFile(path, s.available(view, stored, scratch), write)
	if err != nil {
		return Info{}, err
	}
	i.View, i.Created = view, time.UnixMilli(time.Now().UnixMilli())

	if err := s.catalog().CreateViewFile(ctx, i.file(), path); err != nil {
		return Info{}, err
	}
	return i, s.remove(ctx, former[newest:])
}

func (s *Store) remove(ctx context.Context, list []Info) (err error) {
	for _, i := range list {
		err = errors.Join(err, s.catalog().RemoveViewFile(ctx, i.file()))
	}
	return err
}

// available returns the bytes that the next snapshot of a view may have. That is the budget without
// the snapshots of other views, and at most a share of the free disk space.
func (s *Store) available(view string, stored []Info, scratch string) int64 {
	bytes := s.Budget
	for _, i := range stored {
		if i.View != view {
			bytes -= i.Bytes
		}
	}
	for _, dir := range []string{scratch, s.dir} {
		if free, _, known := osprocess.DiskSpace(dir); known {
			bytes = min(bytes, free/diskShare)
		}
	}
	return max(bytes, 0)
}

func writeFile(path string, limit int64, write func(io.Writer) (Info, error)) (Info, error) {
	file, err := os.Create(path)
	if err != nil {
		return Info{}, err
	}
	limited := &limitedWriter{to: file, limit: limit}
	i, err := write(limited)
	i.Bytes = limited.written
	return i, errors.Join(err, file.Close())
}

type limitedWriter struct {
	to             io.Writer
	written, limit int64
}

func (w *limitedWriter) Write(p []byte) (int, error) {
	w.written += int64(len(p))
	if w.written > w.limit {
		return 0, fmt.Errorf("it exceeds its budget of %d MiB; use a bucket as checkpoint.store, enlarge the disk, "+
			"or make the view smaller", w.limit>>20)
	}
	return w.to.Write(p)
}
