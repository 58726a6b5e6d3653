package kafkastore

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/internal/base/progress"
	"github.com/weirstream/weir/internal/remote/store/contract"
	"github.com/weirstream/weir/record"
)

// Open implements checkpoint.Store.
func (s *Store) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	f, err := s.open(ctx, name)
	if err != nil {
		return nil, err
	}
	size := f.entry.Size
	readAhead := int(min(size, chunksAtOnce*chunkSize))
	return io.NopCloser(bufio.NewReaderSize(io.NewSectionReader(f, 0, size), readAhead)), nil
}

// OpenAt implements checkpoint.Store.
func (s *Store) OpenAt(ctx context.Context, name string) (contract.File, error) {
	f, err := s.open(ctx, name)
	if err != nil {
		return nil, err
	}
	return f, nil
}

// Fetch implements checkpoint.Store.
func (s *Store) Fetch(ctx context.Context, blob record.Blob, path string) error {
	from, err := s.Open(ctx, blob.Name)
	if err != nil {
		return err
	}
	defer from.Close()
	return contract.Download(ctx, blob, from, path)
}

// Link implements checkpoint.Store. A file in Kafka cannot be linked.
func (*Store) Link(context.Context, record.Blob, string) (bool, error) { return false, nil }

func (s *Store) open(ctx context.Context, name string) (*file, error) {
	f := &file{ctx: ctx, store: s}
	if err := s.lookUp(ctx, name, s.mode, func(x *index) { f.entry = x.find(name) }); err != nil {
		return nil, err
	}
	if f.entry == nil {
		return nil, s.notFound(name)
	}
	return f, nil
}

func (s *Store) notFound(name string) error {
	return fmt.Errorf("%s: %w (partition %d of topic %s)", name, contract.ErrNotFound, partitionOf(name), s.name)
}

// file reads the chunks of an entry.
type file struct {
	ctx   context.Context //nolint:containedctx // io.ReaderAt takes no context
	store *Store
	entry *entry
	// last is the last chunk that was read in part. The next read often continues in it.
	last atomic.Pointer[cachedChunk]
}

type cachedChunk struct {
	number  int
	content []byte
}

// Close implements io.Closer.
func (*file) Close() error { return nil }

// ReadAt implements io.ReaderAt. It fetches only the chunks of the range. A file of up to maxInline
// bytes has no chunks, because its content is in its entry.
func (f *file) ReadAt(p []byte, offset int64) (int, error) {
	if f.entry.Size <= maxInline {
		return bytes.NewReader(f.entry.inline).ReadAt(p, offset)
	}
	if offset < 0 {
		return 0, fmt.Errorf("reading %s: offset %d is negative", f.entry.Name, offset)
	}

	size := int(max(0, min(int64(len(p)), f.entry.Size-offset)))
	group, ctx := errgroup.WithContext(f.ctx)
	group.SetLimit(chunksAtOnce)
	for done := 0; done < size; {
		at := offset + int64(done)
		skip := int(at % chunkSize)
		part := p[done:min(size, done+chunkSize-skip)]
		group.Go(func() error { return f.readPart(ctx, part, int(at/chunkSize), skip) })
		done += len(part)
	}
	if err := group.Wait(); err != nil {
		return 0, err
	}

	if size < len(p) {
		return size, io.EOF
	}
	return size, nil
}

// readPart fills part from one chunk, without the chunk's first skip bytes.
func (f *file) readPart(ctx context.Context, part []byte, number, skip int) error {
	chunk := f.last.Load()
	if chunk == nil || chunk.number != number {
		content, err := f.store.readChunk(ctx, f.entry, number)
		if err != nil {
			return err
		}
		chunk = &cachedChunk{number, content}
	}

	if copy(part, chunk.content[skip:]) < len(chunk.content) {
		f.last.Store(chunk)
	}
	return nil
}

var errChunkGone = errors.New("the record is gone")

// readChunk returns the content of a chunk. It returns ErrNotFound if the file was removed meanwhile.
func (s *Store) readChunk(ctx context.Context, e *entry, number int) ([]byte, error) {
	var value []byte
	err := retry(ctx, func() (err error) {
		value, err = s.fetchChunk(ctx, e, number)
		return err
	})
	// A missing chunk is damage only if the file still has its entry (rule 7).
	if errors.Is(err, errChunkGone) {
		var removed bool
		err := s.read(ctx, partitionOf(e.Name), current, s.mode, func(x *index) { removed = x.byKey[e.key] == nil })
		switch {
		case err != nil:
			return nil, err
		case removed:
			return nil, s.notFound(e.Name)
		}
		return nil, s.corrupt(e, number, errChunkGone)
	}
	if err != nil {
		return nil, err
	}

	progress.Note(ctx)
	content, err := s.codec.decode(value, e.sizeOfChunk(number))
	if err != nil {
		return nil, s.corrupt(e, number, err)
	}
	return content, nil
}

func (s *Store) corrupt(e *entry, number int, cause error) error {
	cause = fmt.Errorf("chunk %d at offset %d in partition %d of topic %s: %w",
		number, e.offsets[number], e.partition, s.name, cause)
	return &contract.CorruptError{File: e.Name, Cause: cause}
}

// fetchChunk returns the value of a chunk. A fetch of a deleted offset returns the next record,
// which may be the chunk's own tombstone. So it checks the offset and the key (rule 7).
func (s *Store) fetchChunk(ctx context.Context, e *entry, number int) ([]byte, error) {
	offset := e.offsets[number]
	p, err := s.log.fetch(ctx, e.partition, offset, oneBatch)
	// The broker's log ends before the chunk, or the offset is out of its range.
	if err == nil && p.end <= offset {
		p, err = s.fetchAtEnd(ctx, e.partition, offset)
	}
	if err != nil {
		return nil, err
	}

	// The broker has the offset but has sent nothing, which does not prove that the chunk is gone.
	if p.next == offset && offset < p.end {
		return nil, behind(s.name, e.partition, offset)
	}
	if len(p.records) == 0 || p.records[0].Offset != offset || !bytes.Equal(p.records[0].Key, chunkKey(e.upload, number)) {
		return nil, errChunkGone
	}
	return p.records[0].Value, nil
}

// fetchAtEnd repeats the fetch of an offset that a broker did not have. Either the log was truncated,
// or the broker is a deposed leader, or a new one whose high watermark lags. Only the offset of a new
// write proves where the log ends, so a store in the mode Deciding first writes a sync record. A
// store in the mode Inspecting writes nothing for a read, and only looks the leader up again.
func (s *Store) fetchAtEnd(ctx context.Context, partition int32, offset int64) (page, error) {
	var end int64
	var err error
	if s.mode == Deciding {
		end, err = s.log.append(ctx, partition, marker(syncKey))
	} else {
		_, err = s.log.describe(ctx) // finds the current leader
	}
	if err != nil {
		return page{}, err
	}

	p, err := s.log.fetch(ctx, partition, offset, oneBatch)
	// The sync record has landed after the chunk's offset, so the log is not truncated, and this
	// broker only lags. An Inspecting store has written nothing, and its end is 0.
	if err == nil && !p.outOfRange && p.end <= offset && offset < end {
		err = behind(s.name, partition, offset)
	}
	return p, err
}
