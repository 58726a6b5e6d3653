package serde

import (
	"context"
	"log/slog"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/registry"
)

// Reader holds the schemas for reading the keys or the values of a topic. Any goroutine may use it.
type Reader struct {
	options Options
	// framed is true if records carry a schema ID, as a prefix or in a header.
	framed bool
	// messages are the event types that expressions are checked against, and typ is their union.
	messages []schema.Message
	typ      *schema.Type
	// types are the messages, with the branches in place of an Avro union. Without types, the reader
	// accepts every record.
	types []schema.Message
	// schemas are the parsed schemas that define those messages.
	schemas []schema.Schema
	// writers looks up the schema IDs of records. It is nil if there is no registry or no schema ID.
	// The writer schema is then schemas[0].
	writers *writerSchemas
	// removed remembers the warnings that were logged.
	removed removedFields
	log     *slog.Logger
}

// Reader loads the reader schemas of a source. Its error is an [*OptionError], or one for which
// [registry.Unavailable] is true. It does not retry.
func (c *Catalog) Reader(ctx context.Context, o Options) (*Reader, error) {
	// A topic of another Kafka cluster is loaded through that cluster's own catalog.
	if cluster, bare := subscription.CutCluster(o.Topic); c.remotes[cluster] != nil {
		o.Topic = bare
		return c.remotes[cluster].Reader(ctx, o)
	}
	if err := o.check(); err != nil {
		return nil, err
	}
	r := c.OpenReader(o)
	var err error
	switch {
	case o.IsLocal():
		err = r.loadFile()
	case c.registry == nil:
		err = optionErrorf("", "format %s needs a schema; set schema_registry.url, or file to a local schema", o.Format)
	case o.subjectPerRecord():
		err = r.loadSubjects(ctx, c)
	default:
		err = r.loadSubject(ctx, c)
	}
	if err != nil {
		return nil, err
	}
	if !r.framed && len(r.messages) > 1 {
		return nil, optionErrorf("record", "a payload without a schema ID can have only one type, expected one of %s",
			r.names())
	}
	for i, m := range r.messages {
		r.messages[i] = o.bind(m)
	}
	if err := r.describe(); err != nil {
		return nil, err
	}
	if err := r.fitColumns(ctx, c); err != nil {
		return nil, err
	}
	r.types = withBranches(r.messages)
	return r, nil
}

// OpenReader returns a reader that has no reader schemas, and decodes each record with its writer
// schema alone. It needs a registry for that. OpenReader does no I/O, and the reader's Type is nil.
func (c *Catalog) OpenReader(o Options) *Reader {
	r := &Reader{options: o, log: c.log, framed: !LacksID(o.framing(c.registry != nil))}
	if r.framed && c.registry != nil {
		r.writers = newWriterSchemas(c, o)
	}
	return r
}

// Type describes the decoded records. With several event types it has the fields of all of them.
// It includes Options.TypeField.
func (r *Reader) Type() *schema.Type { return r.typ }

// ReadsKeys reports whether r is for the keys of its topic.
func (r *Reader) ReadsKeys() bool { return r.options.Key }

const missingSubjectFixes = "register the schema or start the producer first, " +
	"set subject or strategy as the producer does, " +
	"or set file to a local copy of the schema"

// loadFile takes the event types from the local schema. If IDs are looked up, it also notes the
// subjects of those types. lookup.go uses them to tell an unknown schema ID from a registry that is
// the wrong one or has lost its data.
func (r *Reader) loadFile() error {
	local, err := loadFile(r.options)
	if err != nil {
		return err
	}
	if err := r.addAll(local.schema, r.options.Records); err != nil {
		return err
	}
	if r.writers == nil {
		return nil
	}
	for _, m := range r.messages {
		subject, err := r.options.subject(m.Name())
		if err != nil {
			return err
		}
		r.writers.subjects = append(r.writers.subjects, subject)
	}
	return nil
}

// loadSubjects loads the subject of each name in Options.Records, for the strategies that name
// subjects after records.
func (r *Reader) loadSubjects(ctx context.Context, c *Catalog) error {
	o := r.options
	if len(o.Records) == 0 {
		// Without a name, subject returns the error that asks for one.
		_, err := o.subject("")
		return err
	}
	if version, _ := o.version(); version != registry.Latest && len(o.Records) > 1 {
		return optionErrorf("version", "cannot apply to the subjects of several records, expected latest")
	}
	for _, name := range o.Records {
		subject, err := o.subject(name)
		if err != nil {
			return err
		}
		v, err := r.chosenVersion(ctx, c, subject)
		if err != nil {
			return err
		}
		if err := r.addAll(v.schema, []string{name}); err != nil {
			return err
		}
	}
	return nil
}

// loadSubject loads the one subject of the topic. Unless the options name a version, each record
// name in the subject's history is an event type, with its newest schema.
func (r *Reader) loadSubject(ctx context.Context, c *Catalog) error {
	o := r.options
	subject, err := o.subject("")
	if err != nil {
		return err
	}
	v, err := r.chosenVersion(ctx, c, subject)
	if err != nil {
		return err
	}
	// The history is not needed if a version is pinned, if records have no ID and thus only one
	// type, or if the subject has only its first version.
	if version, _ := o.version(); version != registry.Latest || !r.framed || v.Version == 1 {
		return r.addAll(v.schema, o.Records)
	}
	missing := slices.Clone(o.Records)
	for earlier, err := range c.history(ctx, o.Format, subject) {
		if err != nil {
			return err
		}
		r.removed.loaded(earlier.Entry)
		if len(o.Records) == 0 {
			r.addNew(earlier.schema)
		} else {
			missing = r.addFound(earlier.schema, missing)
			if len(missing) == 0 {
				break
			}
		}
	}
	// The history lacks a listed name, or gave no event type. The latest version either supplies it
	// or gives the error.
	if len(missing) > 0 || len(r.messages) == 0 {
		return r.addAll(v.schema, missing)
	}
	return nil
}

// chosenVersion fetches the version of a subject that the options name. It also offers the version
// as a landmark: a schema that the registry is known to have had. If the registry later lacks it, it
// has lost its data, and its "not found" for a record's ID is not trusted; see lookup.go.
func (r *Reader) chosenVersion(ctx context.Context, c *Catalog, subject string) (registered, error) {
	v, err := c.chosenVersion(ctx, r.options, subject, missingSubjectFixes)
	if err == nil && r.writers != nil {
		r.writers.offerLandmark(landmark{registry.ID{Number: v.ID}, v.Text})
		r.removed.loaded(v.Entry)
	}
	return v, err
}

// addAll adds the named messages of s, or its event types if names is empty.
func (r *Reader) addAll(s schema.Schema, names []string) error {
	r.schemas = append(r.schemas, s)
	if len(names) == 0 {
		messages, err := eventTypes(s)
		if err != nil {
			return optionErrorf("", "%v", err)
		}
		r.messages = append(r.messages, messages...)
	}
	for _, name := range names {
		m, err := s.Named(name)
		if err != nil {
			return optionErrorf("record", "%v", err)
		}
		r.messages = append(r.messages, m)
	}
	return nil
}

// addFound adds the named messages that s has, and returns the other names.
func (r *Reader) addFound(s schema.Schema, names []string) []string {
	return slices.DeleteFunc(names, func(name string) bool {
		m, err := s.Named(name)
		if err == nil {
			r.messages, r.schemas = append(r.messages, m), append(r.schemas, s)
		}
		return err == nil
	})
}

// addNew adds the event types of s, an older version, whose names are not event types yet. If a
// newer schema still declares such a message, for example as a part of another one, that newer
// declaration is used.
func (r *Reader) addNew(s schema.Schema) {
	messages, _ := eventTypes(s) // an old version without messages adds nothing
	for _, m := range messages {
		if slices.ContainsFunc(r.messages, func(known schema.Message) bool { return known.Name() == m.Name() }) {
			continue
		}
		if newer := r.named(m.Name()); newer != nil {
			r.messages = append(r.messages, newer)
		} else {
			r.messages, r.schemas = append(r.messages, m), append(r.schemas, s)
		}
	}
}

// named returns the reader message with exactly the given full name, or nil.
func (r *Reader) named(name string) schema.Message {
	for _, m := range slices.Concat(r.messages, r.types) {
		if m.Name() == name {
			return m
		}
	}
	for _, s := range r.schemas {
		if m, err := s.Named(name); err == nil && m.Name() == name {
			return m
		}
	}
	return nil
}

func (r *Reader) names() string { return strings.Join(r.Records(), ", ") }

// describe sets r.typ to the union of the event types, and adds Options.TypeField to it.
func (r *Reader) describe() error {
	r.typ = r.messages[0].Type()
	for _, m := range r.messages[1:] {
		r.typ = union(r.typ, m.Type())
	}
	name := r.options.TypeField
	switch {
	case name == "" || r.typ.Kind == schema.Any:
		return nil
	case r.typ.Kind != schema.Record:
		return optionErrorf("type_field", "cannot be added, because the schema is not a record")
	case r.typ.Field(name) != nil:
		return optionErrorf("type_field", "the schema already has a field %s, expected another name", name)
	}
	t := *r.typ
	t.Fields = append(slices.Clone(t.Fields), schema.Field{Name: name, Type: &schema.Type{Kind: schema.String}})
	r.typ = &t
	return nil
}
