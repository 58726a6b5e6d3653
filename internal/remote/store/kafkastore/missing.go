package kafkastore

import (
	"cmp"
	"context"
	"errors"
	"slices"
)

// Retention or a truncation can remove the chunks that hold a file's content, while the entry that
// lists them stays. This file finds such files without reading all their chunks.

// seenFiles has the keys of the entries whose last chunk Missing has found. It is never changed
// after the call that fills it.
type seenFiles map[id]bool

// Missing returns those of names that have no entry, or whose chunks Kafka has lost (rule 10).
//
// A log loses only its beginning or its end. So a file is whole if the log starts before its first
// chunk and still has its last one. Of the files that earlier calls have found whole, only the one
// with the highest offset has its last chunk fetched again.
func (s *Store) Missing(ctx context.Context, names []string) (missing []string, _ error) {
	if len(names) == 0 {
		return nil, nil
	}
	if err := s.begin(ctx, names[0]); err != nil {
		return nil, err
	}

	var before seenFiles
	if last := s.seen.Load(); last != nil {
		before = *last
	}
	var audits [Partitions]chunkAudit
	err := s.read(ctx, ownedPartition, current, s.mode, func(x *index) {
		for key := range before {
			if e := x.byKey[key]; e != nil {
				audits[e.partition].seen = append(audits[e.partition].seen, e)
			}
		}
	})
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		var e *entry
		switch err := s.lookUp(ctx, name, s.mode, func(x *index) { e = x.find(name) }); {
		case err != nil:
			return nil, err
		case e == nil:
			missing = append(missing, name)
		case e.Size > maxInline:
			audits[e.partition].wanted = append(audits[e.partition].wanted, e)
		}
	}

	seen := seenFiles{}
	for partition := int32(firstChunkPartition); partition < Partitions; partition++ {
		lost, err := s.audit(ctx, partition, audits[partition], seen)
		if err != nil {
			return nil, err
		}
		missing = append(missing, lost...)
	}
	s.seen.Store(&seen)
	return missing, nil
}

// chunkAudit lists files of one chunk partition. seen has those that earlier calls of Missing have
// found whole, and wanted has those that this call must check.
type chunkAudit struct{ seen, wanted []*entry }

// audit returns the names of the wanted files that have lost chunks. It adds the files that are
// whole to seen, which the next call of Missing starts from.
func (s *Store) audit(ctx context.Context, partition int32, a chunkAudit, seen seenFiles) (lost []string, err error) {
	if err := s.confirm(ctx, a, seen); err != nil || len(a.wanted) == 0 {
		return nil, err
	}
	var start int64
	err = retry(ctx, func() (err error) {
		start, err = s.log.start(ctx, partition)
		return err
	})
	if err != nil {
		return nil, err
	}

	for _, e := range a.wanted {
		whole := slices.Min(e.offsets) >= start
		if whole && !seen[e.key] {
			whole, err = s.hasLastChunk(ctx, e)
			if err != nil {
				return nil, err
			}
		}
		if whole {
			seen[e.key] = true
		} else {
			lost = append(lost, e.Name)
		}
	}
	return lost, nil
}

// confirm adds the files of a.seen to seen, unless a truncation may have removed their chunks. It
// fetches only the chunk with the highest offset among them: if that still exists, no truncation has
// reached any of them. If a.wanted is empty, the answer is not needed yet, so confirm adds the files
// unchecked and leaves the fetch to a later call.
func (s *Store) confirm(ctx context.Context, a chunkAudit, seen seenFiles) error {
	if len(a.seen) > 0 && len(a.wanted) > 0 {
		last := slices.MaxFunc(a.seen, func(x, y *entry) int {
			return cmp.Compare(slices.Max(x.offsets), slices.Max(y.offsets))
		})
		if found, err := s.hasLastChunk(ctx, last); !found {
			return err
		}
	}
	for _, e := range a.seen {
		seen[e.key] = true
	}
	return nil
}

// hasLastChunk reports whether the chunk of e with the highest offset exists.
func (s *Store) hasLastChunk(ctx context.Context, e *entry) (bool, error) {
	err := retry(ctx, func() error {
		_, err := s.fetchChunk(ctx, e, slices.Index(e.offsets, slices.Max(e.offsets)))
		return err
	})
	if errors.Is(err, errChunkGone) {
		return false, nil
	}
	return err == nil, err
}
