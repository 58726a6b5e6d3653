// Package traced names the internal header in which a record has the branches of its Avro unions, for
// a sink that copies them; see package serde. The rows of a table do not show those branches. So an
// update with this header must reach the sink even if its old and its new row are equal.
package traced

import (
	"slices"

	"github.com/weirstream/weir/record"
)

// HeaderKey is the key of the header.
const HeaderKey = "weir.branches"

// Is reports whether h is the header.
func Is(h record.Header) bool { return string(h.Key) == HeaderKey && h.Internal() }

// Has reports whether r has the header.
func Has(r *record.Record) bool { return slices.ContainsFunc(r.Headers, Is) }

// Remove takes the header from a record that no longer stands for its own value.
func Remove(r *record.Record) {
	if Has(r) {
		r.Headers = slices.DeleteFunc(slices.Clone(r.Headers), Is)
	}
}
