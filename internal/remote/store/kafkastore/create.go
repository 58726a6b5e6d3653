package kafkastore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/remote/store/contract"
	"github.com/weirstream/weir/record"
)

// A file in Kafka consists of chunks, which hold its content, and an entry, which lists their
// offsets. The file exists once the entry is written, so the chunks go first. Kafka has no
// conditional write, so this file must also settle who wins when two processes create the same
// name.
//
// docs/internals/decisions/025-checkpoints-in-kafka.md has the numbered rules.

const (
	// chunksAtOnce bounds the requests, and so the memory, of one upload or download.
	chunksAtOnce = 4
	// maxUploadTime is half the age at which Sweep deletes a chunk without an entry (rule 8).
	maxUploadTime = sweepAge / 2
	// discardTimeout bounds the removal of unused chunks. Sweep finds those that are left.
	discardTimeout = time.Second
)

// Create implements checkpoint.Store.
func (s *Store) Create(ctx context.Context, name string, content []byte) (record.Blob, error) {
	return s.create(ctx, name, bytes.NewReader(content), int64(len(content)))
}

// CreateFrom implements checkpoint.Store.
func (s *Store) CreateFrom(ctx context.Context, name, path string) (record.Blob, error) {
	f, err := os.Open(path)
	if err != nil {
		return record.Blob{}, err
	}
	defer f.Close()

	info, err := f.Stat()
	if err != nil {
		return record.Blob{}, err
	}
	return s.create(ctx, name, f, info.Size())
}

// create writes the chunks, and then the entry (rule 1).
func (s *Store) create(ctx context.Context, name string, content io.ReaderAt, size int64) (record.Blob, error) {
	if err := s.begin(ctx, name); err != nil {
		return record.Blob{}, err
	}
	topic := s.topic.Load()
	if err := topic.refusal(); err != nil {
		return record.Blob{}, err
	}
	if size > maxFile {
		return record.Blob{}, refusedf("%s has %d bytes, and a file in Kafka may have 16 GiB; use a bucket", name, size)
	}

	began := time.Now()
	e := &entry{Blob: record.Blob{Name: name, Size: size}, topic: topic.id}
	if err := s.upload(ctx, e, content); err != nil {
		return record.Blob{}, err
	}

	publish := s.publishOwned
	if partitionOf(name) == sharedPartition {
		publish = s.publishShared
	}
	used, err := publish(ctx, e)
	if !used {
		s.discard(ctx, *e)
	}
	if err != nil {
		return record.Blob{}, err
	}

	// Sweep deletes chunks that have had no entry for sweepAge. After an upload this slow, the
	// entry could list deleted chunks, so it is taken back.
	if used && age(began) > maxUploadTime {
		slow := temporaryf("the upload of %s took more than %s, so its chunks may have been swept",
			name, duration.Format(maxUploadTime))
		return record.Blob{}, errors.Join(slow, s.withdraw(ctx, e))
	}
	return e.Blob, nil
}

// upload stores the content in chunks, or within e if it is small. It sets the digest and the
// offsets of the chunks in e. After an error it starts again with new keys (rule 2).
func (s *Store) upload(ctx context.Context, e *entry, content io.ReaderAt) error {
	if e.Size <= maxInline {
		e.inline = make([]byte, e.Size)
		_, err := io.ReadFull(io.NewSectionReader(content, 0, e.Size), e.inline)
		e.Digest = digest.Of(e.inline)
		return err
	}

	var failed []entry
	err := retry(ctx, func() error {
		err := s.writeChunks(ctx, e, io.NewSectionReader(content, 0, e.Size))
		if err != nil {
			failed = append(failed, *e)
		}
		return err
	})
	s.discard(ctx, failed...)
	return err
}

// writeChunks makes one try of an upload. Afterwards e.offsets has an element for each chunk sent.
func (s *Store) writeChunks(ctx context.Context, e *entry, content io.Reader) error {
	e.upload = newID()
	e.partition = firstChunkPartition + rand.Int32N(Partitions-firstChunkPartition) //nolint:gosec // spreads the load
	e.offsets = nil

	offsets := make([]int64, chunkCount(e.Size))
	sum := digest.New()
	content = io.TeeReader(content, sum)
	group, sending := errgroup.WithContext(ctx)
	group.SetLimit(chunksAtOnce)
	for i := 0; i < len(offsets) && sending.Err() == nil; i++ {
		chunk := make([]byte, e.sizeOfChunk(i))
		if _, err := io.ReadFull(content, chunk); err != nil {
			return errors.Join(err, group.Wait())
		}

		e.offsets = offsets[:i+1]
		group.Go(func() (err error) {
			value := s.codec.encode(chunk)
			offsets[i], err = s.log.append(ctx, e.partition, record.Record{Key: chunkKey(e.upload, i), Value: value})
			if err == nil {
				s.written.Add(int64(len(value)))
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}

	e.Digest = digest.Hex(sum)
	return context.Cause(ctx)
}

func (e *entry) sizeOfChunk(number int) int {
	return int(min(chunkSize, e.Size-int64(number)*chunkSize))
}

// discard tries to remove the chunks of uploads that no entry will ever name.
func (s *Store) discard(ctx context.Context, uploads ...entry) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), discardTimeout)
	defer cancel()
	for i := range uploads {
		_ = s.removeChunks(ctx, &uploads[i]) // see discardTimeout
	}
}

// withdraw removes the entries that name the upload of e. A file inside its entry has no chunks to
// lose, so it stays.
func (s *Store) withdraw(ctx context.Context, e *entry) error {
	if e.Size <= maxInline {
		return nil
	}

	var entries []*entry
	partition := partitionOf(e.Name)
	err := s.read(ctx, partition, current, Deciding, func(x *index) { entries = slices.Clone(x.byName[e.Name]) })
	if err != nil {
		return err
	}
	entries = slices.DeleteFunc(entries, func(other *entry) bool { return other.upload != e.upload })
	return s.removeEntries(ctx, partition, entries)
}

// conflict returns ErrExists if the name of e has other content.
func (x *index) conflict(e *entry) error {
	if other := x.find(e.Name); other != nil && other.Blob != e.Blob {
		return fmt.Errorf("%s: %w", e.Name, contract.ErrExists)
	}
	return nil
}

// publishOwned writes the entry of a name that only this process creates, to partition 1 (rule 4).
// It writes one even if the name already has an entry with the same content, because the chunks of
// that entry may have been removed.
//
// used is true if an entry that lists the chunks of e may have reached Kafka, even after an error.
// The caller must then keep those chunks.
func (s *Store) publishOwned(ctx context.Context, e *entry) (used bool, err error) {
	v := s.views[ownedPartition]
	check := func(x *index) error {
		e.at = x.next
		return x.conflict(e)
	}

	err = retry(ctx, func() error {
		// Bringing the view fully up to date would cost the write of a sync record, so the first
		// check accepts a view that is slightly behind. That may still show a file that another
		// process has removed, so a conflict is confirmed with a current view.
		err := v.use(ctx, ownWrites, true, check)
		if errors.Is(err, contract.ErrExists) {
			err = v.use(ctx, current, true, check)
		}
		if err != nil {
			return err
		}

		used = true
		e.key = newID()
		e.sharedEnd = s.views[sharedPartition].changed.Load()
		_, err = s.send(ctx, v, e)
		return err
	})
	return used, err
}

// publishShared writes the entry of a name for which processes may compete, to partition 0 (rule
// 3). The entry counts only if it lands at the offset that it states. used means the same as in
// publishOwned.
//
// After a lost response, the next sync record settles the outcome: either the entry precedes that
// record, or it can no longer land at its offset.
func (s *Store) publishShared(ctx context.Context, e *entry) (used bool, err error) {
	v := s.views[sharedPartition]
	// The flag counts becomes true when the view reads the entry that was sent last, and finds it
	// at the offset that it states.
	var counts atomic.Bool
	forget := func() { v.sent.remove(e.key[:]) }
	defer forget()

	// try succeeds without a write if an earlier try has won, or if the name already has the same
	// content. In the second case used is false, because the existing entry has chunks of its own.
	try := func(x *index) error {
		used = counts.Load()
		if used {
			return nil
		}
		if x.find(e.Name) != nil {
			return x.conflict(e)
		}

		forget()
		used = true
		e.key = newID()
		e.at = x.next
		v.sent.add(e.key[:], &counts)
		offset, err := s.send(ctx, v, e)
		if err == nil && offset != e.at {
			return temporaryf("other writers to partition 0 of topic %s keep preceding the entry of %s", s.name, e.Name)
		}
		return err
	}
	err = retry(ctx, func() error { return v.use(ctx, current, true, try) })
	return used, err
}

// send appends the record of e to the partition of v, and returns its offset.
func (s *Store) send(ctx context.Context, v *view, e *entry) (int64, error) {
	value := e.encode()
	offset, err := v.append(ctx, record.Record{Key: bytes.Clone(e.key[:]), Value: value})
	if err == nil {
		s.written.Add(int64(len(value)))
	}
	return offset, err
}
