package trialschema

import (
	"cmp"
	"context"
	"errors"
	"strconv"

	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology"
)

// addSource prepares the encoder of a source, and the decoders of the records that it rejects.
func (s *Schemas) addSource(ctx context.Context, source *topology.SourceNode) (err error) {
	key, value := source.SchemaOptions()
	e := &Encoder{keyFormat: key.Format}
	var keys, values *serde.Reader
	if e.keys, keys, err = s.producer(ctx, key); err != nil {
		return err
	}
	if e.values, values, err = s.producer(ctx, value); err != nil {
		return err
	}
	s.encoders[source.Name] = e
	s.steps[source.Name+stepname.Decode] = decoders(key.Format, keys, values)
	return nil
}

// producer returns a producer of the event types of a source's keys or values, and their reader.
// Both are nil for a format without schemas.
func (s *Schemas) producer(ctx context.Context, o serde.Options) (p *producer, r *serde.Reader, err error) {
	if !hasSchema(o) {
		return p, r, nil
	}
	if r, err = s.jobs.Reader(ctx, o); err != nil {
		return nil, nil, err
	}
	// s.jobs is a catalog of its own only if the job has no registry. The job then expects records
	// without a schema ID in front, unless its options say otherwise, so the producer must write none.
	if s.jobs != s.producers {
		o.Framing = cmp.Or(o.Framing, serde.NoFraming)
	}
	p = &producer{typeField: o.TypeField, selected: map[string]*eventType{}}
	for _, record := range r.Records() {
		w, err := s.writer(ctx, o, record)
		if err != nil {
			return nil, nil, err
		}
		t, err := newEventType(record, w)
		if err != nil {
			return nil, nil, err
		}
		p.types = append(p.types, t)
	}
	return p, r, nil
}

// writer returns the writer of one event type of a source. Unless o names a local schema or a
// version, it tries the versions of the subject from the newest on. It skips those that do not fit o
// (an OptionError), for example because they do not define the event type called record.
func (s *Schemas) writer(ctx context.Context, o serde.Options, record string) (w *serde.Writer, err error) {
	subject, err := o.SubjectOf(record)
	if err != nil {
		return nil, err
	}
	o.Subject, o.Records = subject, listOf(record)
	switch {
	case o.IsLocal() && s.filled[subject]:
		// Another part uses this subject from the registry. Registering the local schema there would
		// change the subject's latest version, so the schema gets a subject of its own.
		o.Subject += " " + cmp.Or(o.File, strconv.Itoa(len(s.encoders)))
		return s.register(ctx, o)
	case o.IsLocal(), o.Version != "" && o.Version != "latest":
		return s.register(ctx, o)
	}
	versions, err := s.client.Versions(ctx, subject)
	for _, version := range versions {
		o.Version = strconv.Itoa(version)
		w, err = s.register(ctx, o)
		// An earlier version must not serve as a way around a rule to encrypt.
		if !errors.As(err, new(*serde.OptionError)) || errors.As(err, new(*serde.EncryptionError)) {
			break
		}
	}
	return w, err
}
