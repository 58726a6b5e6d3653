package schemas

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/record"
)

// WithoutIDs returns headers without the header that has the schema ID of the key (if key is true),
// and that of the value (if value is true). A schema ID is in such a header, or in a prefix of the
// bytes. Readers trust the header more than the prefix, so it must not outlive the bytes that it
// describes. WithoutIDs does not change the given slice.
func WithoutIDs(headers []record.Header, key, value bool) []record.Header {
	stale := func(h record.Header) bool {
		return key && serde.IsSchemaHeader(h.Key, true) || value && serde.IsSchemaHeader(h.Key, false)
	}
	if !slices.ContainsFunc(headers, stale) {
		return headers
	}
	return slices.DeleteFunc(slices.Clone(headers), stale)
}
