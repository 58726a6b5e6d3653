package trialschema

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/internal/formats/schema/serde"
)

// ErrUnregistered is the cause of NewEncoder's error for a schema file that the registry lacks.
var ErrUnregistered = errors.New("is not registered")

// Auto is a value for the Format of Topic.Keys and Topic.Values. It selects the format of the latest
// schema in the topic's subject, or raw bytes if the registry has no such subject.
const Auto = "auto"

// Topic describes the formats of a real topic.
type Topic struct {
	Keys, Values serde.Options
	// Registry may be nil. NewEncoder closes it.
	Registry *registry.Client
	// Register allows NewEncoder to add schema files to the registry.
	Register bool
}

// NewEncoder returns an encoder for a real topic. The encoder does no I/O.
func NewEncoder(ctx context.Context, t Topic) (e *Encoder, err error) {
	catalog := serde.NewCatalog(t.Registry, nil)
	defer catalog.Close()
	s := &Schemas{client: t.Registry, producers: catalog, jobs: catalog, readOnly: !t.Register}
	e = new(Encoder)
	if e.keyFormat, e.keys, err = s.resolve(ctx, t.Keys); err != nil {
		return nil, fmt.Errorf("the schema of the keys: %w", err)
	}
	if e.valueFormat, e.values, err = s.resolve(ctx, t.Values); err != nil {
		return nil, fmt.Errorf("the schema of the values: %w", err)
	}
	return e, nil
}

// resolve returns the format of o and its producer. The format is "" for raw, string and csv, whose
// plain text is written as it is.
func (s *Schemas) resolve(ctx context.Context, o serde.Options) (format string, p *producer, err error) {
	switch o.Format {
	case "raw", "string", "csv":
		o.Format = ""
	case Auto:
		if o.Format, err = s.registeredFormat(ctx, o); err != nil {
			return "", nil, err
		}
	}
	p, _, err = s.producer(ctx, o)
	return o.Format, p, err
}

// registeredFormat returns the format of the latest schema in the subject of o, or "" without one.
func (s *Schemas) registeredFormat(ctx context.Context, o serde.Options) (string, error) {
	subject, err := o.SubjectOf("")
	if s.client == nil || err != nil {
		return "", err
	}
	entry, err := s.client.Version(ctx, subject, registry.Latest)
	switch {
	case errors.Is(err, registry.ErrNotFound):
		return "", nil
	case err != nil:
		return "", err
	}
	return serde.FormatOf(entry.Schema)
}
