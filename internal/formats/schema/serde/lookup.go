package serde

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/registry"
)

// A record names its schema by an ID, which is looked up in the schema registry in the background.
// If the registry does not know the ID, the record is invalid and may become a dead letter. But an
// empty or wrong registry gives the same answer for every record. So before this file believes "not
// found", it checks that the registry still has a schema that it had before, the landmark.

// The limits of the lookups of one Reader.
const (
	maxLookups     = 256
	maxCachedIDs   = 4096
	maxCachedBytes = 4 * schema.MaxSchemaBytes
)

var errNoEvidence = errors.New("it seems to be empty or the wrong one")

// writerSchema is the result of a lookup. It never changes.
type writerSchema struct {
	id     registry.ID
	schema schema.Schema
	format string
	// bytes is the size of the schema's text with its references.
	bytes int
	// err is the error of every record with this ID.
	err error
	// expires is set if the registry does not know the ID, which may change.
	expires time.Time
}

func (w *writerSchema) expired() bool { return !w.expires.IsZero() && time.Now().After(w.expires) }

// landmark is a schema that the registry has had. A registry without it has lost its data or is
// another registry, so its "not found" says nothing about a record.
type landmark struct {
	id   registry.ID
	text string
}

// writerSchemas looks up and caches the schemas of the IDs in one topic.
type writerSchemas struct {
	catalog *Catalog
	options Options
	// subjects are the topic's subjects. They are set if the reader schema is a local file, because
	// no schema has then come from the registry to serve as the landmark. Until a lookup provides a
	// landmark, the registry must have one of these subjects instead. With neither a landmark nor
	// subjects, the registry is trusted.
	subjects []string

	// mu guards the fields below.
	mu       sync.Mutex
	landmark landmark
	cached   map[registry.ID]*writerSchema
	bytes    int
	// pending holds the IDs whose lookups are running.
	pending map[registry.ID]bool
	// waiting holds the decoders to wake when the next lookup ends.
	waiting map[*Decoder]bool
}

func newWriterSchemas(c *Catalog, o Options) *writerSchemas {
	return &writerSchemas{
		catalog: c, options: o,
		cached: map[registry.ID]*writerSchema{}, pending: map[registry.ID]bool{}, waiting: map[*Decoder]bool{},
	}
}

// get returns the cached schema of id. Otherwise it returns nil, and starts a lookup unless one is
// running for id or maxLookups are. d is woken when any lookup ends, and must then ask again.
func (s *writerSchemas) get(id registry.ID, d *Decoder) *writerSchema {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w := s.cached[id]; w != nil && !w.expired() {
		return w
	}
	s.waiting[d] = true
	if !s.pending[id] && len(s.pending) < maxLookups {
		s.pending[id] = true
		s.catalog.start(func(ctx context.Context) {
			if w := s.lookUp(ctx, id); w != nil {
				s.finish(id, w)
			}
		})
	}
	return nil
}

// finish caches the result of a lookup, and wakes all waiting decoders.
func (s *writerSchemas) finish(id registry.ID, w *writerSchema) {
	s.mu.Lock()
	delete(s.pending, id)
	s.makeRoom(w.bytes)
	s.cached[id] = w
	s.bytes += w.bytes
	waiting := s.waiting
	s.waiting = map[*Decoder]bool{}
	s.mu.Unlock()
	for d := range waiting {
		d.wake()
	}
}

// makeRoom evicts random entries. Decoders keep the schemas that they use, so an eviction costs at
// most another lookup.
func (s *writerSchemas) makeRoom(bytes int) {
	for id, w := range s.cached {
		if len(s.cached) < maxCachedIDs && s.bytes+bytes <= maxCachedBytes {
			return
		}
		delete(s.cached, id)
		s.bytes -= w.bytes
	}
}

// lookUp retries until the registry answers. It returns nil if ctx ends first.
func (s *writerSchemas) lookUp(ctx context.Context, id registry.ID) *writerSchema {
	c := s.catalog
	delay := backoff.Delay{Min: c.timing.minRetry, Max: c.timing.maxRetry, Jitter: true}
	failed := false
	defer func() {
		if failed {
			c.recovered()
		}
	}()
	for {
		w, err := s.try(ctx, id)
		if ctx.Err() != nil {
			return nil
		}
		if err == nil {
			return w
		}
		c.failed(id, err, !failed)
		failed = true
		if delay.Sleep(ctx) != nil {
			return nil
		}
	}
}

// try makes one attempt to look up id. It returns an error only if the registry is unavailable or
// cannot be trusted, and the caller then retries. An unknown ID or an unusable schema is a result,
// whose field err becomes the error of its records.
func (s *writerSchemas) try(ctx context.Context, id registry.ID) (*writerSchema, error) {
	c := s.catalog
	entry, err := c.registry.ByID(ctx, id)
	if errors.Is(err, registry.ErrNotFound) {
		entry, err = s.confirm(ctx, id)
	}
	if errors.Is(err, registry.ErrNotFound) {
		c.unknownLog.Warn(c.log, "a record has a schema ID that the schema registry does not know",
			"topic", s.options.Topic, "schema_id", id.String(), "registry", c.registry.URL())
		return &writerSchema{
			err: fmt.Errorf("the schema registry has no schema with ID %s", id), expires: time.Now().Add(c.timing.remember),
		}, nil
	}
	if err != nil {
		return nil, err
	}
	return s.accept(ctx, id, entry.Schema)
}

// accept parses the schema that the registry has returned for id. Another registry would have other
// schemas under the same IDs, so accept checks the registry too.
func (s *writerSchemas) accept(ctx context.Context, id registry.ID, found registry.Schema) (*writerSchema, error) {
	w, unusable := parse(ctx, s.catalog.registry, found, s.options.Format)
	if registry.Unavailable(unusable) {
		return nil, unusable
	}
	err := s.checkRegistry(ctx, id)
	switch {
	// A failed check makes the records wait, with one exception. If the registry only lacks the
	// landmark or the subjects (errNoEvidence), that is too little reason to reject records, but a
	// usable schema is still accepted. If the landmark has changed, the IDs may mean other schemas,
	// so even a usable one is not.
	case err != nil && (unusable != nil || !errors.Is(err, errNoEvidence)):
		return nil, err
	case unusable != nil:
		return &writerSchema{err: fmt.Errorf("the schema with ID %s cannot be used: %w", id, unusable)}, nil
	}
	s.offerLandmark(landmark{id, found.Text})
	w.id = id
	return w, nil
}

// confirm asks for id again after a delay. It checks the registry before it asks: in the other
// order, a registry that gets its data back between the two requests would seem to lack only id.
func (s *writerSchemas) confirm(ctx context.Context, id registry.ID) (registry.Entry, error) {
	if err := sleep.For(ctx, s.catalog.timing.confirm); err != nil {
		return registry.Entry{}, err
	}
	if err := s.checkRegistry(ctx, id); err != nil {
		return registry.Entry{}, err
	}
	return s.catalog.registry.ByID(ctx, id)
}

// offerLandmark makes l the landmark, unless there is one already.
func (s *writerSchemas) offerLandmark(l landmark) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.landmark.text == "" {
		s.landmark = l
	}
}

// checkRegistry returns an error unless the registry shows that it is the one of this topic. id is
// the ID whose lookup is waiting.
func (s *writerSchemas) checkRegistry(ctx context.Context, id registry.ID) error {
	s.mu.Lock()
	l := s.landmark
	s.mu.Unlock()
	if l.text == "" {
		return s.checkSubjects(ctx, id)
	}
	r := s.catalog.registry
	entry, err := r.ByID(ctx, l.id)
	switch {
	case errors.Is(err, registry.ErrNotFound):
		return r.Unavailablef(
			"%w: it has no usable schema for ID %s of topic %s, and has lost schema %s, which it had earlier; "+
				"restore its data, or restart Weir if that schema was deleted on purpose", errNoEvidence, id, s.options.Topic, l.id)
	case err == nil && entry.Text != l.text:
		return r.Unavailablef("its schema %s has changed, so its IDs may not be those of topic %s; "+
			"restore its data, or restart Weir if the change is harmless", l.id, s.options.Topic)
	}
	return err
}

// checkSubjects is checkRegistry before there is a landmark. It passes if the registry has any of
// s.subjects, or if that list is empty.
func (s *writerSchemas) checkSubjects(ctx context.Context, id registry.ID) error {
	if len(s.subjects) == 0 {
		return nil
	}
	r := s.catalog.registry
	for _, subject := range s.subjects {
		if _, err := r.Versions(ctx, subject); !errors.Is(err, registry.ErrNotFound) {
			return err
		}
	}
	return r.Unavailablef(
		"%w: it has no usable schema for ID %s of topic %s, and no subject %s; check schema_registry.url, "+
			"or set subject to the one that the producers use", errNoEvidence, id, s.options.Topic, s.subjects[0])
}
