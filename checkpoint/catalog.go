package checkpoint

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/internal/remote/store/contract"
	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
)

// Catalog is the checkpoints of one job in a store. Its methods may be called by any goroutine.
type Catalog struct {
	store Store
	job   string
	// second is the store of scheduled savepoints, if that is another one.
	second Store
	// storeOf locates the store of another job. It is nil if that is store.
	storeOf func(job string) Location
	mu      struct {
		sync.Mutex
		// others are the stores that Of has opened.
		others []Store
		// swept is when Collect last began to remove the leftovers of dead writers.
		swept time.Time
		// read caches the file lists of the manifests that the last Collect retained.
		read filesByManifest
		// written caches the file lists of the manifests that this catalog has written since.
		written filesByManifest
		// freed holds the files of removed manifests that Collect has yet to delete. Without it, a
		// later Collect could not tell them from the files of a checkpoint in progress.
		freed map[string]bool
	}
}

// NewCatalog returns the catalog of a job.
func NewCatalog(store Store, job string) (*Catalog, error) {
	if !contract.ValidElement(job) {
		return nil, fmt.Errorf("job %q cannot have checkpoints: %w", job, ErrName)
	}
	return &Catalog{store: store, job: job}, nil
}

// Close closes the connections of the catalog's stores. Catalogs made by [Catalog.Of] use the same
// connections.
func (c *Catalog) Close() {
	c.mu.Lock()
	stores := append([]Store{c.store, c.second}, c.mu.others...)
	c.mu.Unlock()
	for _, store := range stores {
		if connected, ok := store.(interface{ Close() }); ok {
			connected.Close()
		}
	}
}

// FindOtherJobsBeside tells the catalog the location of its own store, from which those of other
// jobs follow.
func (c *Catalog) FindOtherJobsBeside(own Location) { c.storeOf = own.OfJob }

// Of returns the catalog of another job.
func (c *Catalog) Of(job string) (*Catalog, error) {
	other, err := NewCatalog(c.store, job)
	if err != nil {
		return nil, err
	}
	other.second = c.second
	if c.storeOf == nil || job == c.job {
		return other, nil
	}

	if other.store, err = OpenToChange(c.storeOf(job)); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.others = append(c.mu.others, other.store)
	return other, nil
}

// Ref names a manifest without having read it.
type Ref struct {
	Checkpoint record.CheckpointID
	Run        string
	// Location is the name of the manifest in the store.
	Location string
}

// Ref names the manifest of a checkpoint that a run has written.
func (c *Catalog) Ref(id record.CheckpointID, run string) Ref {
	return Ref{id, run, c.location(id, run)}
}

const (
	manifestFile = "manifest.json"
	// checkpointPrefix begins the name of the directory of a manifest.
	checkpointPrefix = "chk-"
)

func (c *Catalog) location(id record.CheckpointID, run string) string {
	return fmt.Sprintf("%s/%s%010d-%s/%s", c.job, checkpointPrefix, id, run, manifestFile)
}

// Write stores a manifest, whose Job may be left empty, and returns its location and digest for the
// witness. All files that it refers to must be stored already. Writing the same manifest again
// succeeds. Different content under its name fails with ErrExists, and an invalid manifest with
// ErrInvalid.
func (c *Catalog) Write(ctx context.Context, m *Manifest) (record.Blob, error) {
	filled := *m
	filled.Job = c.job
	content, err := filled.Encode()
	if err != nil {
		return record.Blob{}, fmt.Errorf("manifest of checkpoint %d: %w: %w", m.Checkpoint, ErrInvalid, err)
	}
	location := c.location(m.Checkpoint, m.Run)
	if planted.Is(planted.CommitBeforeDurable) {
		return planted.Later(location, content, func() {
			_, _ = c.store.Create(context.WithoutCancel(ctx), location, content)
		}), nil
	}
	blob, err := backendOf(c.store).createManifest(ctx, location, content)
	if err != nil {
		return record.Blob{}, fmt.Errorf("storing the manifest of checkpoint %d: %w", m.Checkpoint, err)
	}
	c.noteWritten(location, m)
	return blob, nil
}

// Sync makes the manifest at a location durable. Recovery calls it before it commits a checkpoint
// that it has found, because the writer may have been killed just before its last fsync.
func (c *Catalog) Sync(location string) error { return backendOf(c.store).syncManifest(location) }

// Read returns the manifest at a location. committed is the expected digest of the file, or "" if
// that is unknown. The manifest's embedded digest is always checked. A missing or damaged file is a
// CorruptError.
func (c *Catalog) Read(ctx context.Context, location, committed string) (*Manifest, error) {
	content, err := readAll(ctx, c.store, location)
	if errors.Is(err, ErrNotFound) {
		return nil, &CorruptError{File: location, Cause: err}
	}
	if err != nil {
		return nil, fmt.Errorf("reading manifest %s: %w", location, err)
	}
	if got := digest.Of(content); committed != "" && got != committed {
		return nil, &CorruptError{File: location, Cause: fmt.Errorf("its digest is %s, %s was committed", got, committed)}
	}
	m, err := Decode(content)
	if errors.Is(err, ErrVersion) {
		return nil, fmt.Errorf("manifest %s: %w", location, err)
	}
	if err != nil {
		return nil, &CorruptError{File: location, Cause: err}
	}
	// An intact manifest that was copied or moved here must not pass for this checkpoint.
	if m.Job != c.job || c.location(m.Checkpoint, m.Run) != location {
		return nil, &CorruptError{
			File: location, Cause: fmt.Errorf("it is checkpoint %d, run %s, of job %s", m.Checkpoint, m.Run, m.Job),
		}
	}
	return m, nil
}

var manifestName = regexp.MustCompile(
	`/` + checkpointPrefix + `([0-9]{10,18})-([^/]+)/` + regexp.QuoteMeta(manifestFile) + `$`)

// List returns the manifests of the job, newest first. A checkpoint has several if several runs
// attempted it.
func (c *Catalog) List(ctx context.Context) ([]Ref, error) {
	names, err := backendOf(c.store).listManifests(ctx, c.job)
	if err != nil {
		return nil, fmt.Errorf("listing the checkpoints of %s: %w", c.job, err)
	}
	return c.refs(names), nil
}

// LastAttempt returns the newest attempt that has any file in the store, even of an incomplete
// checkpoint. It returns 0 if there is none.
func (c *Catalog) LastAttempt(ctx context.Context) (last record.Attempt, err error) {
	names, err := c.store.List(ctx, c.job)
	if err != nil {
		return 0, fmt.Errorf("listing the checkpoints of %s: %w", c.job, err)
	}
	runs := map[string]bool{}
	for _, ref := range c.refs(names) {
		runs[ref.Run] = true
	}
	for _, name := range names {
		if file, shared := strings.CutPrefix(name, c.shared()+"/"); shared {
			run, _, _ := strings.Cut(file, "/")
			runs[run] = true
		}
	}
	for run := range runs {
		n, _ := RunAttempt(run)
		last = max(last, n)
	}
	return last, nil
}

// refs returns the manifests among the file names of a listing, newest first. A name counts only if
// location gives exactly that name for its checkpoint number and run.
func (c *Catalog) refs(names []string) []Ref {
	var refs []Ref
	for _, name := range names {
		parts := manifestName.FindStringSubmatch(name)
		if parts == nil {
			continue
		}
		// parts[1] is the checkpoint number, and parts[2] the run.
		id, err := strconv.ParseInt(parts[1], 10, 64)
		if ref := (Ref{record.CheckpointID(id), parts[2], name}); err == nil && c.location(ref.Checkpoint, ref.Run) == name {
			refs = append(refs, ref)
		}
	}
	slices.SortFunc(refs, func(a, b Ref) int {
		return cmp.Or(cmp.Compare(b.Checkpoint, a.Checkpoint), cmp.Compare(b.Run, a.Run))
	})
	return refs
}

// Prepared returns the manifests after a committed checkpoint, oldest first. Their transactions
// were not known to be committed, so a recovery may have to commit them.
func (c *Catalog) Prepared(ctx context.Context, committed record.CheckpointID) ([]Ref, error) {
	refs, err := c.List(ctx)
	refs = slices.DeleteFunc(refs, func(r Ref) bool { return r.Checkpoint <= committed })
	slices.Reverse(refs)
	return refs, err
}

// Verify reads every file of a checkpoint and reports all that are missing or damaged, each as CorruptError.
func (c *Catalog) Verify(ctx context.Context, m *Manifest) error {
	var faults []error
	for _, blob := range m.Blobs() {
		err := c.verify(ctx, blob)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if errors.Is(err, ErrNotFound) {
			err = &CorruptError{File: blob.Name, Cause: err}
		}
		faults = append(faults, err)
	}
	return errors.Join(faults...)
}

func (c *Catalog) verify(ctx context.Context, blob record.Blob) (err error) {
	f, err := c.store.Open(ctx, blob.Name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	return contract.Verify(ctx, blob, f, io.Discard)
}

// shared is the directory of the files that checkpoints refer to.
func (c *Catalog) shared() string { return c.job + "/shared" }

// Upload stores the file at path under name, in the job's shared directory. The caller must begin
// name with the run and a slash, and must never change the file again.
func (c *Catalog) Upload(ctx context.Context, name, path string) (record.Blob, error) {
	return backendOf(c.store).createUnreferencedFrom(ctx, c.shared()+"/"+name, path)
}

// Put stores content under a name as Upload does.
func (c *Catalog) Put(ctx context.Context, name string, content []byte) (record.Blob, error) {
	return backendOf(c.store).createUnreferenced(ctx, c.shared()+"/"+name, content)
}

// Discard removes a file that Upload has stored and no manifest refers to, nor ever will.
func (c *Catalog) Discard(ctx context.Context, blob record.Blob) error {
	return c.store.Remove(ctx, blob.Name)
}

// Content returns a file that a manifest refers to, after checking size and digest (CorruptError).
func (c *Catalog) Content(ctx context.Context, blob record.Blob) (content []byte, err error) {
	f, err := c.store.Open(ctx, blob.Name)
	if errors.Is(err, ErrNotFound) {
		return nil, &CorruptError{File: blob.Name, Cause: err}
	}
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	var buf bytes.Buffer
	// One byte beyond the size is enough to detect a file that is too long.
	err = contract.Verify(ctx, blob, io.LimitReader(f, blob.Size+1), &buf)
	return buf.Bytes(), err
}

// Download puts a file that a manifest refers to at path; see Store.Fetch.
func (c *Catalog) Download(ctx context.Context, blob record.Blob, path string) error {
	return missing(blob, c.store.Fetch(ctx, blob, path))
}

// Open reads a file that a manifest refers to from its beginning, without checking its digest.
func (c *Catalog) Open(ctx context.Context, blob record.Blob) (io.ReadCloser, error) {
	f, err := c.store.Open(ctx, blob.Name)
	return f, missing(blob, err)
}

// OpenAt opens a file that a manifest refers to for random access, without checking its digest.
func (c *Catalog) OpenAt(ctx context.Context, blob record.Blob) (File, error) {
	f, err := c.store.OpenAt(ctx, blob.Name)
	return f, missing(blob, err)
}

// ReadRange fills p from an offset of a file that a manifest refers to. In a bucket that takes one
// request, where OpenAt and ReadAt take two.
func (c *Catalog) ReadRange(ctx context.Context, blob record.Blob, p []byte, offset int64) error {
	f, err := backendOf(c.store).openBlob(ctx, blob)
	if err != nil {
		return missing(blob, err)
	}
	_, err = io.ReadFull(io.NewSectionReader(f, offset, int64(len(p))), p)
	return errors.Join(missing(blob, err), f.Close())
}

// missing converts ErrNotFound for a file that a manifest refers to into a CorruptError.
func missing(blob record.Blob, err error) error {
	if errors.Is(err, ErrNotFound) {
		return &CorruptError{File: blob.Name, Cause: err}
	}
	return err
}

// Link hard-links a file that a manifest refers to at path, and reports whether it did. That works
// only if the store is on the file system of path; see Store.Link.
func (c *Catalog) Link(ctx context.Context, blob record.Blob, path string) (bool, error) {
	done, err := c.store.Link(ctx, blob, path)
	return done, missing(blob, err)
}
