// Package journal stores the tails of all stores of a job together, so that a checkpoint with few
// changes writes at most one file beside its manifest.
//
// A store has the keyed state of one operator in one subtask. Its tail is the changes since it last
// wrote a file. At each checkpoint, a store reports a record.StateHandle with only the new part of
// its tail, and the Journal has the rest in memory. The newest bytes stay inline, in the manifest.
// Once they exceed maxInline, they go into a journal file. That file has no header, and one range
// of bytes, called an extent, for each store.
//
// A new file also takes the content of the newest files, unless they are much larger. So the number
// of files grows with the logarithm of the size, and so does the number of times that a byte is
// written. A store that writes a file of its own begins a new tail, which frees its extents.
//
// Each attempt begins with an empty Journal, because a restored store reports its whole tail.
package journal

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
)

const (
	// maxInline limits the bytes of all tails in one manifest.
	maxInline = 4 << 10
	// A new file absorbs an older one, and all files between them, if the result is at least growth
	// times as large as the extents of that older file. If Journal.FreeRequests is true, freeGrowth
	// applies instead. The journal then writes about half as many bytes, and has about twice as
	// many files.
	growth, freeGrowth = 1.5, 4.0
)

// PutFunc stores a file durably. The name is unique within one Journal.
type PutFunc = func(ctx context.Context, name string, content []byte) (record.Blob, error)

// Journal holds the tails of one attempt. Any goroutine may call its methods.
type Journal struct {
	// FreeRequests is true if the checkpoint store, unlike S3, does not charge for each request, so
	// that more files cost a restore little. Set it before the first Append.
	FreeRequests bool

	put PutFunc
	// files and tails belong to the call of Append whose turn it is. files has the oldest first.
	files []record.Blob
	tails map[store]*tail

	mu struct {
		sync.Mutex
		// next is the checkpoint whose turn it is. passed is closed when that changes.
		next   record.CheckpointID
		passed chan struct{}
		// failure is the first error of Append.
		failure error
		// used are the files of the last checkpoint. lost is true if the checkpoint store lacks one
		// of them.
		used []record.Blob
		lost bool
	}
}

// store identifies a state store within the job.
type store struct {
	operator string
	subtask  int
}

// tail is the whole tail of one store. The extents hold the first bytes of content, in the order of
// the files. The remaining bytes are inline.
type tail struct {
	content []byte
	extents []layout.Extent
}

// inline returns the bytes that are in no file.
func (t *tail) inline() []byte {
	rest := t.content
	for _, e := range t.extents {
		rest = rest[e.Size:]
	}
	return slices.Clip(rest)
}

// New returns the Journal of an attempt that begins with the given checkpoint.
func New(first record.CheckpointID, put PutFunc) *Journal {
	j := &Journal{put: put}
	j.mu.next = first
	j.mu.passed = make(chan struct{})
	return j
}

// Append takes the handles that all stores have reported for checkpoint n, and returns those for its
// manifest. Their files are durable. Append waits for the call with the previous checkpoint. After
// an error, all later calls fail.
func (j *Journal) Append(
	ctx context.Context, n record.CheckpointID, reported []record.StateHandle,
) (_ []record.StateHandle, err error) {
	if err := j.awaitTurn(ctx, n); err != nil {
		return nil, err
	}
	defer func() { j.passTurn(err) }()
	tails, err := j.extend(reported)
	if err != nil {
		return nil, err
	}
	j.dropUnusedFiles()
	// If the checkpoint store has lost a journal file, all tails are stored again from memory.
	if j.takeLoss() {
		j.truncate(0)
	}
	if size := j.inlineBytes(); size > maxInline {
		j.truncate(j.filesToKeep(size))
		if err := j.write(ctx, n, tails); err != nil {
			return nil, err
		}
	}
	return j.complete(reported), nil
}

// awaitTurn waits until the calls of Append for all checkpoints before n have ended. It returns the
// error of such a call, if one has failed.
func (j *Journal) awaitTurn(ctx context.Context, n record.CheckpointID) error {
	for {
		j.mu.Lock()
		next, passed, failure := j.mu.next, j.mu.passed, j.mu.failure
		j.mu.Unlock()
		if n == next || failure != nil {
			return failure
		}
		if n < next {
			return fmt.Errorf("the journal has checkpoint %d already", n)
		}
		select {
		case <-passed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// passTurn ends a call of Append. It publishes the files and the error of that call, and wakes the
// call for the next checkpoint.
func (j *Journal) passTurn(failure error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.mu.used = slices.Clone(j.files)
	j.mu.failure = failure
	j.mu.next++
	close(j.mu.passed)
	j.mu.passed = make(chan struct{})
}

// extend adds the reported changes to the tails, and returns the tails in the order of the handles.
// In a reported handle, Inline is the new bytes, and Omitted counts the bytes of the tail that
// earlier reports have carried. So a handle with Omitted 0 begins a new tail. A store that reports
// no tail loses its old one.
func (j *Journal) extend(reported []record.StateHandle) (tails []*tail, _ error) {
	previous := j.tails
	j.tails = make(map[store]*tail, len(previous))
	for _, h := range reported {
		if h.Backend != layout.BackendPebble || h.Format != layout.FormatJournaled {
			continue
		}
		id := store{h.Operator, h.Subtask}
		t := previous[id]
		if t == nil || h.Omitted == 0 {
			t = new(tail)
		}
		if len(t.content) != h.Omitted {
			return nil, fmt.Errorf("the state of operator %s in subtask %d builds on %d bytes, but the journal has %d",
				h.Operator, h.Subtask, h.Omitted, len(t.content))
		}
		t.content = append(t.content, h.Inline...)
		j.tails[id] = t
		tails = append(tails, t)
	}
	return tails, nil
}

func (j *Journal) inlineBytes() (size int64) {
	for _, t := range j.tails {
		size += int64(len(t.inline()))
	}
	return size
}

// liveBytes returns the size of the extents in each file, by name.
func (j *Journal) liveBytes() map[string]int64 {
	live := map[string]int64{}
	for _, t := range j.tails {
		for _, e := range t.extents {
			live[e.File.Name] += e.Size
		}
	}
	return live
}

// dropUnusedFiles forgets the files without extents. filesToKeep would take such a file for a small
// one, and rewrite all newer files with it.
func (j *Journal) dropUnusedFiles() {
	live := j.liveBytes()
	j.files = slices.DeleteFunc(j.files, func(file record.Blob) bool { return live[file.Name] == 0 })
}

// filesToKeep returns how many of the oldest files stay when a file with size new bytes is written.
// The new file absorbs the others; see growth.
func (j *Journal) filesToKeep(size int64) int {
	factor := growth
	if j.FreeRequests {
		factor = freeGrowth
	}

	keep, live := len(j.files), j.liveBytes()
	for i, file := range slices.Backward(j.files) {
		size += live[file.Name]
		if factor*float64(live[file.Name]) <= float64(size) {
			keep = i
		}
	}
	return keep
}

// truncate drops all but the first keep files, which makes their content inline again.
func (j *Journal) truncate(keep int) {
	j.files = j.files[:keep]
	for _, t := range j.tails {
		t.extents = slices.DeleteFunc(t.extents, func(e layout.Extent) bool { return !slices.Contains(j.files, e.File) })
	}
}

// write moves the inline bytes of tails into the file of checkpoint n.
func (j *Journal) write(ctx context.Context, n record.CheckpointID, tails []*tail) error {
	content := make([]byte, 0, j.inlineBytes())
	for _, t := range tails {
		content = append(content, t.inline()...)
	}
	file, err := j.put(ctx, fmt.Sprintf("%08d%s", n, layout.JournalSuffix), content)
	if err != nil {
		return err
	}
	j.files = append(j.files, file)
	var offset int64
	for _, t := range tails {
		if size := int64(len(t.inline())); size > 0 {
			t.extents = append(t.extents, layout.Extent{File: file, Offset: offset, Size: size})
			offset += size
		}
	}
	return nil
}

// complete returns copies of the handles with their whole tails.
func (j *Journal) complete(reported []record.StateHandle) []record.StateHandle {
	handles := slices.Clone(reported)
	for i := range handles {
		h := &handles[i]
		t := j.tails[store{h.Operator, h.Subtask}]
		if t == nil {
			continue
		}
		h.Omitted = 0
		h.Inline = t.inline()
		h.Blobs, h.Paths = slices.Clip(h.Blobs), slices.Clip(h.Paths)
		for _, e := range t.extents {
			h.Blobs = append(h.Blobs, e.File)
			h.Paths = append(h.Paths, e.Path())
		}
	}
	return handles
}

// Files returns the journal files of the last checkpoint. The caller must not change the slice.
func (j *Journal) Files() []record.Blob {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.mu.used
}

// NoteLost takes a file that the checkpoint store lacks, and reports whether it is among Files. The
// next checkpoint then stores all tails again.
func (j *Journal) NoteLost(file record.Blob) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	used := slices.Contains(j.mu.used, file)
	j.mu.lost = j.mu.lost || used
	return used
}

// takeLoss reports whether NoteLost has found a lost file since the last call.
func (j *Journal) takeLoss() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	lost := j.mu.lost
	j.mu.lost = false
	return lost
}
