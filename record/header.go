package record

import (
	"bytes"
	"slices"
)

// InternalPrefix begins the value of a header that one step of a job adds for a later one. Such a
// header travels and is stored with its record, but no topic, expression or function gets it.
const InternalPrefix = "\xffweir internal\x00"

// Internal reports whether the value of h begins with InternalPrefix.
func (h Header) Internal() bool { return bytes.HasPrefix(h.Value, []byte(InternalPrefix)) }

// PublicHeaders returns headers without the internal ones. It does not change headers.
func PublicHeaders(headers []Header) []Header {
	if !slices.ContainsFunc(headers, Header.Internal) {
		return headers
	}
	return slices.DeleteFunc(slices.Clone(headers), Header.Internal)
}

// HasInternalHeaders reports whether any of the records has an internal header.
func HasInternalHeaders(records []Record) bool {
	for i := range records {
		if len(records[i].Headers) > 0 && slices.ContainsFunc(records[i].Headers, Header.Internal) {
			return true
		}
	}
	return false
}

// DropInternalHeaders gives each record its PublicHeaders.
func DropInternalHeaders(records []Record) {
	for i := range records {
		if r := &records[i]; len(r.Headers) > 0 {
			r.Headers = PublicHeaders(r.Headers)
		}
	}
}

// WithPublicHeaders returns records if none has an internal header, and otherwise a copy without those.
func WithPublicHeaders(records []Record) []Record {
	if HasInternalHeaders(records) {
		records = slices.Clone(records)
		DropInternalHeaders(records)
	}
	return records
}
