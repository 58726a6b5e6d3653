package serde

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/jsonschema"
	"github.com/weirstream/weir/internal/formats/schema/registry"
)

// Writer holds the schema for writing the keys or the values of a topic. Any goroutine may use it.
type Writer struct {
	catalog *Catalog
	options Options
	framing string
	// message is the type that the sink writes. It is one of the messages that schema defines.
	message schema.Message
	schema  schema.Schema
	// subject is empty if the registry is not used: the schema is local, and records carry no ID.
	subject string
	// draft is the schema to register, and nil if the registry had it at the start.
	draft *draft
	// entry is nil until the schema is known to be registered.
	entry atomic.Pointer[registry.Entry]
	// branches is set by KeepBranches.
	branches branchPlan
}

// Writer chooses the schema of a sink. t describes the stream, and is nil or Any if that is
// unknown. name is the default record name of a derived schema. Writer checks t against a given
// schema, and a new schema against the subject. It registers nothing and does not retry. Its error
// is an [*OptionError], or one for which [registry.Unavailable] is true.
func (c *Catalog) Writer(ctx context.Context, o Options, name string, t *schema.Type) (*Writer, error) {
	w := &Writer{catalog: c, options: o, framing: o.framing(c.registry != nil)}
	err := w.check()
	switch {
	case err != nil:
	case o.IsLocal():
		err = w.useFile(ctx, t)
	case o.Version != "":
		err = w.useVersion(ctx, t)
	default:
		err = w.derive(ctx, cmp.Or(w.record(), name), t)
	}
	if err != nil {
		return nil, err
	}
	if err := w.checkEncryption(ctx); err != nil {
		return nil, err
	}
	if _, err := w.message.NewEncoder(); err != nil {
		return nil, optionErrorf("", "%v", err)
	}
	return w, nil
}

// Type describes the values that the schema accepts.
func (w *Writer) Type() *schema.Type { return w.message.Type() }

// AddsOffsets reports whether w gives an offset to times that its JSON Schema would take without one.
// w may be nil.
func (w *Writer) AddsOffsets() bool { return w != nil && jsonschema.AddsOffsets(w.message) }

// Layout describes what decides the bytes of Protobuf records without a schema ID, for which Text is
// empty: the framing, and the numbers and types of the fields. Checkpoints store it. So it is empty
// for a writer that is neither delimited nor bound to columns, as it has always been.
func (w *Writer) Layout() string {
	isNew := w.framing == DelimitedFraming || w.framing == NoFraming && w.options.View.Columns != nil
	lossy, ok := w.message.(schema.Lossy)
	if !isNew || !ok {
		return ""
	}
	sum, _ := lossy.Fingerprint()
	return fmt.Sprint(w.framing, " ", sum)
}

// Wiring describes the framing, and how each column of a table is written, if records have no schema
// ID that would tell consumers of a change. It is nil for other writers, and if w is nil.
func (w *Writer) Wiring() map[string]string {
	if w == nil || !LacksID(w.framing) || w.options.View.Columns == nil {
		return nil
	}
	m, ok := w.message.(schema.Wired)
	if !ok {
		return nil
	}
	all := m.Wiring()
	all["the framing"] = w.framing
	return all
}

func (w *Writer) check() error {
	o := w.options
	switch {
	case len(o.Records) > 1:
		return optionErrorf("record", "names %d records, expected one for a sink", len(o.Records))
	case w.catalog.registry != nil:
	case !o.IsLocal():
		return optionErrorf("", "format %s needs a schema; set schema_registry.url, or file to a local schema", o.Format)
	case w.framing == PrefixFraming || w.framing == HeaderFraming:
		return optionErrorf("framing", "%s needs a schema ID; set schema_registry.url, or framing to none", w.framing)
	}
	return o.check()
}

func (w *Writer) record() string {
	if len(w.options.Records) == 0 {
		return ""
	}
	return w.options.Records[0]
}

// choose selects the message of s that the sink writes, and checks that a stream of type t fits it.
// t may be nil. origin names the schema in errors.
func (w *Writer) choose(s schema.Schema, origin string, t *schema.Type) error {
	name := w.record()
	// The first message of a Protobuf file may be only a part of another one, so the default is the
	// first event type. Only Protobuf messages have indexes.
	if events, _ := eventTypes(s); name == "" && len(events) > 0 && events[0].Indexes() != nil {
		name = events[0].Name()
	}
	var err error
	w.schema = s
	if w.message, err = s.Named(name); err != nil {
		return optionErrorf("record", "%s: %v", origin, err)
	}
	w.message = w.options.bind(w.message)
	if t == nil {
		return nil
	}
	if err := w.options.checkColumns(w.message.Type()); err != nil {
		return err
	}
	if reasons := w.message.Refuses(t); len(reasons) > 0 {
		return optionErrorf("", "the records do not fit %s: %s", origin, listReasons(reasons))
	}
	return nil
}

// useVersion takes the registered version that the options name. Nothing is left to register.
func (w *Writer) useVersion(ctx context.Context, t *schema.Type) (err error) {
	if w.subject, err = w.options.subject(w.record()); err != nil {
		return err
	}
	v, err := w.catalog.chosenVersion(ctx, w.options, w.subject, "register the schema first, set subject or strategy, "+
		"or remove version so that the sink registers a schema")
	if err != nil {
		return err
	}
	w.entry.Store(&v.Entry)
	if err := w.choose(v.schema, "subject "+w.subject, t); err != nil {
		return w.chooseBeforeRenames(ctx, t, err)
	}
	return nil
}

// useFile takes the local schema. If records carry a schema ID, it also checks that the registry
// would accept the schema.
func (w *Writer) useFile(ctx context.Context, t *schema.Type) error {
	local, err := loadFile(w.options)
	if err != nil {
		return err
	}
	origin := "the schema in " + cmp.Or(w.options.File, "the pipeline")
	if err := w.choose(local.schema, origin, t); err != nil || LacksID(w.framing) {
		return err
	}
	if w.subject, err = w.options.subject(w.message.Name()); err != nil {
		return err
	}
	return w.propose(ctx, &local.draft)
}

// derive generates a schema for a stream of type t, with the record name name. It reuses a
// registered version that was derived from the same type. Otherwise it derives a successor of the
// subject's latest version, and checks that the registry would accept it.
func (w *Writer) derive(ctx context.Context, name string, t *schema.Type) error {
	if t == nil || t.Kind == schema.Any {
		return optionErrorf("",
			"no schema can be derived, because the fields of the stream are unknown; declare the fields of the "+
				"source, list them in a map operator, or give a schema with file or version")
	}
	f, err := formatNamed(w.options.Format)
	if err != nil {
		return err
	}
	if w.subject, err = w.options.subject(name); err != nil {
		return err
	}
	latest, err := w.catalog.fetch(ctx, f.name, w.subject, registry.Latest)
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return err
	}
	// With KeepsUnits, a timestamp must not get a finer unit than it has in the latest version.
	if earlier := Counterpart(latest.schema, name); earlier != nil && w.options.KeepsUnits && f.name == Avro {
		t = withUnitsOf(earlier.Type(), t)
	}
	// With a single version there is no history to search: propose makes the same lookup.
	if latest.Version > 1 {
		if found, err := w.findDerived(ctx, f, name, t); found || err != nil {
			return err
		}
	}
	s, err := w.deriveAfter(f, name, t, latest.schema)
	if err != nil {
		return err
	}
	return w.propose(ctx, &draft{root: s})
}

// withUnitsOf returns t with the precision of each timestamp limited to that of the same field in
// earlier. A registry would accept a change from milliseconds to microseconds as compatible, and a
// consumer with the earlier schema would then read the microseconds as milliseconds.
func withUnitsOf(earlier, t *schema.Type) *schema.Type {
	if earlier == nil || t == nil || t.Kind != earlier.Kind {
		return t
	}

	kept := *t
	if t.Kind == schema.Timestamp || t.Kind == schema.LocalTimestamp {
		kept.Scale = min(t.Scale, earlier.Scale)
	}
	kept.Element, kept.Fields = withUnitsOf(earlier.Element, t.Element), slices.Clone(t.Fields)
	for i, f := range t.Fields {
		kept.Fields[i].Type = withUnitsOf(earlier.Field(f.Name), f.Type)
	}
	return &kept
}

// findDerived searches the subject for a schema that was derived from t, and reports whether it
// found one and made it the writer's. A derived schema depends on the version before it, for example
// in its Protobuf field numbers. After a rollback of the pipeline, deriving from the latest version
// could therefore give another schema than the pipeline had before. To find its old schema,
// findDerived derives from each version in turn, and asks the registry for the result.
func (w *Writer) findDerived(ctx context.Context, f format, name string, t *schema.Type) (bool, error) {
	for v, err := range w.catalog.history(ctx, f.name, w.subject) {
		if err != nil {
			return false, err
		}
		s, err := w.deriveAfter(f, name, t, v.schema)
		if err != nil {
			continue // t does not fit this version
		}
		entry, err := w.catalog.registry.Find(ctx, w.subject, s)
		if err == nil {
			w.entry.Store(&entry)
			return true, nil
		}
		if registry.Unavailable(err) {
			return false, err
		}
	}
	return false, nil
}

// deriveAfter derives a schema from t as the successor of earlier, which is a version of the subject
// or nil. It sets the schema and the message of w, and returns the schema to register.
func (w *Writer) deriveAfter(f format, name string, t *schema.Type, earlier schema.Schema) (registry.Schema, error) {
	text, err := f.Derive(name, t, Counterpart(earlier, name))
	if err != nil {
		return registry.Schema{}, optionErrorf("", "no schema can be derived: %v", err)
	}
	s, err := f.Parse(schema.Source{Text: text})
	if err == nil {
		w.schema = s
		w.message, err = s.Named("")
	}
	if err != nil {
		return registry.Schema{}, optionErrorf("", "the derived schema is invalid: %v", err)
	}
	w.message = w.options.bind(w.message)
	return registry.Schema{Text: text, Type: f.registryType}, nil
}

// maxReasons limits the reasons in one error.
const maxReasons = 10

func listReasons(reasons []string) string {
	if len(reasons) > maxReasons {
		return strings.Join(reasons[:maxReasons], "; ") + "; and more"
	}
	return strings.Join(reasons, "; ")
}
