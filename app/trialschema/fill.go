package trialschema

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/internal/formats/schema/serde"
)

// fill gives the embedded registry the subjects that the pipeline expects. Each part, which is the
// keys or the values of a source or a sink, gets its schemas from o.Files, from the columns of its
// SQL table, or as a copy from the configured registry. Copies are made first, because a copy keeps
// its schema ID, which a file could otherwise have taken.
func (s *Schemas) fill(ctx context.Context, parts []part, o Options) error {
	// Only the parts that expect to find their schema in a registry need a subject.
	parts = slices.DeleteFunc(slices.Clone(parts), func(p part) bool { return !p.registered() })
	copied := slices.DeleteFunc(slices.Clone(parts), func(p part) bool { return len(o.Files[p.name]) > 0 })
	// If reading the configured registry is forbidden, or its settings are incomplete, derive schemas
	// from the columns of SQL tables where possible.
	if o.Offline || o.ColumnsSuffice && s.lacksRegistrySettings() {
		var err error
		if copied, err = s.deriveFromColumns(ctx, copied); err != nil {
			return err
		}
	}
	if err := s.copyAll(ctx, copied, o); err != nil {
		return err
	}
	for _, p := range parts {
		subjects := p.subjects()
		for _, subject := range slices.Sorted(maps.Keys(subjects)) {
			s.filled[subject] = true
			if err := s.registerFiles(ctx, &p, subject, subjects[subject], o.Files[p.name]); err != nil {
				return &FileError{p.name, err.Error()}
			}
		}
	}
	return nil
}

// copyAll copies the subjects of parts from the configured registry.
func (s *Schemas) copyAll(ctx context.Context, parts []part, o Options) error {
	if len(parts) == 0 {
		return nil
	}
	fixes := func(p *part) string {
		return "set file in this section, or give the trial a schema file with " + fmt.Sprintf(o.Advice, p.name)
	}
	if o.Offline {
		invalid := new(config.InvalidError)
		for _, p := range parts {
			message := fmt.Sprintf("format %s needs a schema, and this command never reads your registry; %s",
				p.Format, fixes(&p))
			invalid.Faults = append(invalid.Faults, s.local.Fault(p.path, message))
		}
		return invalid
	}
	if i := slices.IndexFunc(parts, func(p part) bool { return subscription.IsRemote(p.Topic) }); i >= 0 {
		p := &parts[i] // the schema IDs of two registries could collide
		message := fmt.Sprintf("format %s needs a schema, and a trial does not read the registry of another "+
			"cluster; %s", p.Format, fixes(p))
		return &config.InvalidError{Faults: []config.Fault{s.local.Fault(p.path, message)}}
	}
	from, err := s.local.Registry()
	if from == nil {
		return s.noRegistry(parts, err, fixes)
	}
	defer from.Close()
	c := copier{from: from, to: s.registry, seen: map[version]bool{}}
	for _, p := range parts {
		for _, subject := range slices.Sorted(maps.Keys(p.subjects())) {
			switch err := c.subject(ctx, subject, p.Version); {
			case errors.Is(err, registry.ErrNotFound):
				message := fmt.Sprintf("schema registry %s has no subject %s; register it, %s", from.URL(), subject, fixes(&p))
				return &config.InvalidError{Faults: []config.Fault{s.local.Fault(p.path, message)}}
			case err != nil:
				return fmt.Errorf("%s: %w; to do without the registry, %s", p.path, err, fixes(&p))
			}
		}
	}
	return nil
}

// noRegistry returns the error for parts that need a registry. cause is nil if none is configured.
func (s *Schemas) noRegistry(parts []part, cause error, fixes func(*part) string) error {
	invalid, fix := new(config.InvalidError), "set schema_registry.url"
	if cause != nil {
		fix = "complete schema_registry"
		if !errors.As(cause, &invalid) {
			return cause
		}
	}
	for _, p := range parts {
		invalid.Faults = append(invalid.Faults,
			s.local.Fault(p.path, fmt.Sprintf("format %s needs a schema; %s, %s", p.Format, fix, fixes(&p))))
	}
	return invalid
}

// registerFiles registers files as versions of a subject. record, if not empty, names an Avro
// record or a Protobuf message, and files that do not declare it are skipped. If p asks for a
// version number that does not exist afterwards, the latest schema also gets that number.
func (s *Schemas) registerFiles(ctx context.Context, p *part, subject, record string, files []string) error {
	var missing []error
	for _, file := range files {
		o := serde.Options{Format: p.Format, File: file, Subject: subject, Records: listOf(record)}
		_, err := s.register(ctx, o)
		if mistake, ok := errors.AsType[*serde.OptionError](err); ok && mistake.Option == "record" {
			missing = append(missing, err)
		} else if err != nil {
			return err
		}
	}
	if len(missing) == len(files) {
		return errors.Join(missing...)
	}
	return s.renumber(ctx, subject, p.Version)
}

// renumber adds the latest schema of a subject as the given version, unless that version exists.
func (s *Schemas) renumber(ctx context.Context, subject, version string) error {
	number, _ := strconv.Atoi(version) // 0 for latest
	if number < 1 {
		return nil
	}
	if _, err := s.client.Version(ctx, subject, number); !errors.Is(err, registry.ErrNotFound) {
		return err
	}
	entry, err := s.client.Version(ctx, subject, registry.Latest)
	if err != nil {
		return err
	}
	entry.Version = number
	return s.registry.Seed(subject, entry)
}

// register returns a writer whose schema is in the registry.
func (s *Schemas) register(ctx context.Context, o serde.Options) (*serde.Writer, error) {
	w, err := s.producers.Writer(ctx, o, "", nil)
	if err != nil {
		return nil, err
	}
	if s.readOnly && !w.Registered() {
		return nil, fmt.Errorf("%s %w in subject %s", o.File, ErrUnregistered, o.Subject)
	}
	return w, w.Register(ctx)
}

// listOf returns a list with record as its only element, or nil if record is empty.
func listOf(record string) []string {
	if record == "" {
		return nil
	}
	return []string{record}
}
