package kind

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/connect/encode"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/verb"
)

// Sink describes the records in the topic of a sink.
type Sink struct {
	Name, Topic string
	// FormatName is for messages.
	FormatName string
	Encoding   *encode.Sink
	Inputs     []Input
	// Types is nil if the rest of the sink has an error.
	Types *Types
	// KeysDelete is called by a destination that deletes a row when a tombstone has its key. A
	// tombstone that gets no key on its way to the sink is then a record error.
	KeysDelete func()
}

// Input is one stream that a sink writes.
type Input struct {
	// From names the stream. KeyParts has the type of each part of its records' keys, or is nil if
	// the parts are unknown. Both are set only if Sink.Types is.
	From     string
	KeyParts []*schema.Type
	// Rekeyed is true if the sink sets the key.
	Rekeyed bool
	Shape   format.Shape
	// Format is that of the records in the topic. It is JSON if a schema then encodes them.
	Format format.Format
}

// Types describes the keys and values as a destination gets them.
type Types struct {
	Key *schema.Type
	// TextKey is true if the pipeline has set all keys to strings.
	TextKey bool
	// Fields are the known fields. Open is true if a value may have others.
	Fields []schema.Field
	Open   bool
	// UsesSchemas is true if a schema may supply further fields.
	UsesSchemas bool
	// Declared reports whether the values reach the sink unchanged from their sources, and the list
	// known has all fields that those sources declare. A field outside that list is then one that the
	// user has not declared, so the destination may leave it out instead of refusing the record.
	Declared func(known []schema.Field) bool
}

// AsStream is the advice for a step that gets a table and needs a stream.
const AsStream = `to read its changes as a stream, put an operator with filter: "true" and table: false in between`

// WritesTable reports whether an input is a table.
func (s *Sink) WritesTable() bool {
	return slices.ContainsFunc(s.Inputs, func(in Input) bool { return in.Shape.Table })
}

// RequireObjects reports an error unless the destination gets the values as JSON when it reads the
// sink's topic.
func (s *Sink) RequireObjects(errorf args.Errorf, given verb.Arg) {
	if slices.ContainsFunc(s.Inputs, func(in Input) bool { return in.Format != format.JSON }) {
		errorf(given, "the sink writes %s values, expected JSON objects; "+
			"name the fields with a map, and use format: json", s.FormatName)
	}
}
