package wire

import (
	"bufio"
	"bytes"
)

// A client library opens the connections. This file lets Weir inspect two responses of that
// handshake: ApiVersions and SaslAuthenticate.
//
// In a flexible version, the response header ends with tagged fields after the correlation ID,
// which the parsers of SaslAuthenticate skip first. The header of ApiVersions never has them.

// VersionRange is the versions of one API that a broker supports, both ends included.
type VersionRange struct{ Min, Max int16 }

// Versions are the APIs that a broker supports, by key.
type Versions map[int16]VersionRange

// The first flexible versions of ApiVersions and SaslAuthenticate, in which lengths are varints and
// structures end with tagged fields (KIP-482).
const (
	versionsFlexible     = 3
	authenticateFlexible = 2
)

// readerOf reads a response that is in memory.
func readerOf(response []byte, flexible bool) *reader {
	return &reader{src: bufio.NewReaderSize(bytes.NewReader(response), 16), left: len(response), flexible: flexible}
}

// ParseVersions parses an ApiVersions response, which starts after the correlation ID. ok is false
// if the response is malformed or has an error code.
func ParseVersions(response []byte, version int16) (_ Versions, ok bool) {
	r := readerOf(response, version >= versionsFlexible)
	if r.int16() != 0 {
		return nil, false
	}
	all := Versions{}
	for range r.array(r.length(), 6) {
		key := r.int16()
		all[key] = VersionRange{Min: r.int16(), Max: r.int16()}
		r.tags(nil)
	}
	return all, r.err == nil
}

// LoginOutcome returns the error code and the error message of a SaslAuthenticate response that
// starts after the correlation ID. The code is 0 if the response is too short to have one.
func LoginOutcome(response []byte, version int16) (code int16, message string) {
	r := readerOf(response, version >= authenticateFlexible)
	r.tags(nil)
	code = r.int16()
	return code, r.string()
}

// SessionLifetimeAt returns the offset of session_lifetime_ms, an int64, in a SaslAuthenticate
// response that starts after the correlation ID. ok is false if the response has no such field.
func SessionLifetimeAt(response []byte, version int16) (offset int, ok bool) {
	r := readerOf(response, version >= authenticateFlexible)
	r.tags(nil)
	r.skip(2)                  // the error code
	_ = r.string()             // the error message
	r.skip(max(r.length(), 0)) // the mechanism's bytes
	// Version 0 lacks the field, which takes eight bytes.
	return len(response) - r.left, version > 0 && r.err == nil && r.left >= 8
}
