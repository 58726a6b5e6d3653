package chain

import (
	"errors"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/snapfile"
)

// tail is the changes that follow the files of the chain. They are too few for a file of their own,
// so handles carry them to the job's journal, which collects the tails of all stores in shared
// files. The next file of the chain includes them.
type tail struct {
	// blocks is only appended to, because handles share its memory.
	blocks snapfile.Page
	// reported is the length of blocks at the last handle.
	reported int
}

// report adds the bytes of the tail to h that no earlier handle has carried. h.Omitted tells the
// journal how many bytes precede them.
func (t *tail) report(h *record.StateHandle) {
	if len(t.blocks) == 0 {
		return
	}
	h.Format = layout.FormatJournaled
	h.Omitted = t.reported
	h.Inline = slices.Clip(t.blocks[t.reported:])
	t.reported = len(t.blocks)
}

// Changes in the tail are stored twice: now in the journal, and later in a file. That is worthwhile
// if they are so small that Config.TailBytes holds the changes of deltasPerTail checkpoints, or if
// they are at most tinyDelta bytes.
const deltasPerTail, tinyDelta = 4, 4 << 10

// tailLimit returns the size up to which the changes of a snapshot go into the tail. The journal
// writes them about three times without compression. Above tinyDelta, that takes more bytes than
// listing one more file in each manifest. Such changes therefore go into the tail only to save
// requests or fsyncs: if the checkpoint store charges for requests, or if the job has few changes
// (isQuiet). A store in a directory needs two fsyncs for each file, and those are the main cost of
// such a job.
func (c *Config) tailLimit() int64 {
	if c.FreeRequests && !c.Volume.isQuiet() {
		return tinyDelta
	}
	return int64(max(c.TailBytes/deltasPerTail, tinyDelta))
}

// extendTail appends the changes of a snapshot to the tail, and reports whether they fit.
func (b *Backend) extendTail(s *snapshot) (fits bool, _ error) {
	if s.frozen.Bytes() > b.config.tailLimit() {
		return false, nil
	}
	page, fits, err := b.writePage(s, b.config.TailBytes-len(b.tail.blocks), s.frozen.WriteChanges)
	if fits {
		b.tail.blocks = append(b.tail.blocks, page...)
	}
	return fits, err
}

// compactIntoTail replaces the deltas and the tail with the unflushed entries of a snapshot, and
// reports whether they fit. They must leave half of the tail for changes.
func (b *Backend) compactIntoTail(s *snapshot) (fits bool, _ error) {
	page, fits, err := b.writePage(s, b.config.TailBytes/2, s.frozen.WriteUnflushed)
	if !fits {
		return false, err
	}
	if slices.ContainsFunc(b.chain.files, layout.IsDelta) {
		next := b.chain.without(layout.IsDelta, b.localCopy(s.n))
		if err := b.prepareDir(next); err != nil {
			return false, err
		}
		b.advance(next, len(next.files))
	}
	b.tail = tail{blocks: page}
	b.complete.Store(true) // the chain now also has the entries that a rescale loaded into memory
	return true, nil
}

// writePage returns the entries that fill adds, if they fit into limit bytes and the snapshot has
// no file yet. It writes only to memory, but checks the disk anyway. Otherwise a full or missing
// disk would go unnoticed until the tail overflows into a file.
func (b *Backend) writePage(
	s *snapshot, limit int, fill func(*snapfile.Writer) error,
) (page snapfile.Page, fits bool, err error) {
	if s.written || limit <= 0 {
		return nil, false, nil
	}
	if err := b.dbs.CheckSpace(); err != nil {
		return nil, false, err
	}
	page, err = b.delta.WritePage(limit, fill)
	if errors.Is(err, snapfile.ErrPageFull) {
		return nil, false, nil
	}
	return page, err == nil, err
}
