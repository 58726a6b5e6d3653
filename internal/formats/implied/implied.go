// Package implied names the conversions from a string to a time that SQL adds by itself.
//
// Such a conversion has the result of the explicit one wherever that succeeds, and never fails. It
// therefore changes no stored value, and checkpoints describe it as the explicit one.
//
// Checkpoints store expressions as text, and a changed text counts as an edit. KAFKA_METADATA is a
// corrected form of the call METADATA, and checkpoints describe it by that older name too. A job
// that has stored METADATA thus keeps its state.
package implied

import "strings"

// The names of the conversions in sql("...").
const (
	// Cast and FromLocal give null for a text that is no time.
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
	return name
}

// Described returns a text with expressions as checkpoints store it.
func Described(text string) string {
	for _, name := range [...]string{Cast, LenientCast, FromLocal, KafkaMetadata} {
		text = strings.ReplaceAll(text, name+"(", Explicit(name)+"(")
	}
	return text
}
