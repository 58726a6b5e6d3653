package scaffold

import (
	"context"
	"slices"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/internal/formats/schema/serde"
)

// ValueSchema returns the latest schema of the values in a sample, or nil unless most of them have
// a schema ID. For a sample without values, it returns the schema of the topic's subject, or nil if
// the registry has none. catalog is nil without a registry.
func ValueSchema(
	ctx context.Context, catalog *serde.Catalog, topic string, sample []*scan.Record,
) (*serde.Reader, error) {
	values := slices.DeleteFunc(slices.Clone(sample), func(r *scan.Record) bool { return r.Value == nil })
	if len(values) > 0 && !mostlyFramed(values, false) {
		return nil, nil
	}
	s := Source{Topic: topic}
	switch err := s.fromSchema(ctx, catalog, values); {
	case err == nil:
		// Records has the record names in the sample, and would exclude older values with other
		// names. It is needed only to name the subjects of a record strategy, or to select the
		// messages of a Protobuf file.
		if s.values.Strategy == "" && s.values.Format != serde.Protobuf {
			s.values.Records = nil
		}
		return catalog.Reader(ctx, s.values)
	case len(values) > 0 || registry.Unavailable(err):
		return nil, err
	}
	return nil, nil // an empty topic without a subject
}
