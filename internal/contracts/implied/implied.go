// Package implied names the conversions from a string to a time that SQL adds by itself.
//
// Each has an explicit counterpart, such as CAST. The implied conversion gives the same result
// wherever the explicit one succeeds, and it never fails. Using one for the other therefore changes
// no stored value, and checkpoints describe both by the explicit name.
//
// Checkpoints store expressions as text, and a changed text counts as an edit. KAFKA_METADATA is a
// corrected form of the call METADATA, and checkpoints describe it by that older name too. A job
// that has stored METADATA thus keeps its state. The same holds for the rules in nan.go.
package implied

import "strings"

// The names of the conversions in sql("...").
const (
	// Cast is the implied form of CAST. FromLocal is that of FROM_LOCAL, which turns a local time
	// in a given zone into an instant. Both give null for a text that is not a valid time.
	Cast      = "IMPLIED_CAST"
	FromLocal = "IMPLIED_FROM_LOCAL"
	// LenientCast is Cast, and also reads the texts that CONVERT_TZ reads.
	LenientCast = "IMPLIED_LENIENT_CAST"
)

// KafkaMetadata is the call that reads a METADATA column of a SQL table. Unlike the call METADATA,
// it gives the timestamp of the Kafka record even if the event time has replaced that.
const KafkaMetadata = "KAFKA_METADATA"

// Explicit returns the name by which checkpoints describe a call.
func Explicit(name string) string {
	switch name {
	case Cast, LenientCast:
		return "CAST"
	case FromLocal:
		return "FROM_LOCAL"
	case KafkaMetadata:
		return "METADATA"
	}
	_, operator := Rule(name)
	return operator
}

// Described returns text, which contains expressions, in the form that checkpoints store: each of
// the calls above gets the name that Explicit returns, and the rules for NaN are left out.
func Described(text string) string {
	for _, name := range [...]string{Cast, LenientCast, FromLocal, KafkaMetadata} {
		text = strings.ReplaceAll(text, name+"(", Explicit(name)+"(")
	}
	return withoutRules(text)
}
