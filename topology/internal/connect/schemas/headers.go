package schemas

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/record"
)

// WithoutIDs returns headers without the schema ID of the key, of the value, or of both. Readers
// trust such a header more than the prefix, so it must not outlive the bytes that it describes.
// WithoutIDs does not change headers.
func WithoutIDs(headers []record.Header, key, value bool) []record.Header {
	stale := func(h record.Header) bool {
		return key && serde.IsSchemaHeader(h.Key, true) || value && serde.IsSchemaHeader(h.Key, false)
	}
	if !slices.ContainsFunc(headers, stale) {
		return headers
	}
	return slices.DeleteFunc(slices.Clone(headers), stale)
}
