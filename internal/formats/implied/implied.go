// Package implied names the conversions from a string to a time that SQL adds by itself.
//
// Such a conversion has the result of the explicit one wherever that succeeds, and never fails. It
// therefore changes no stored value, and checkpoints describe it as the explicit one.
//
// Checkpoints also describe KafkaMetadata by another name, that of the call which it corrects. A job
// that has stored that call thus keeps its state.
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

// KafkaMetadata is METADATA for the column of a table. Its timestamp is that of the Kafka record, even
// if the event time has replaced it.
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
