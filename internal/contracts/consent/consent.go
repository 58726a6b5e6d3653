// Package consent defines the values of --accept-loss, --drop-state, --accept-nulls and --same-keys.
//
// A value has the form NAME@ID, as in orders@5f0c21ab. NAME says what is lost, and ID identifies the
// incident. A flag often stays in a manifest after it has done its work. It then accepts nothing,
// because the next incident has another ID. A value without an ID accepts nothing either.
//
// The code that refuses computes the value from facts about the incident, prints it, and goes on if
// the user has given that same value. The facts must:
//
//   - be the same on all instances, and in the commands that check a start in advance;
//   - stay the same until a checkpoint has stored the outcome, even if the job runs or crashes;
//   - differ for each later incident.
//
// These are the facts in use:
//
//	an edit                    the new pipeline, and the era of the stored one (stored.EditOf)
//	a gap in a source          a stored position that the gap has made invalid (consumer.LossAt)
//	a recreated topic          the ID of the new topic (Replaced)
//	a gap for a destination    the number of earlier consents for its topic (deliver/consents.go)
package consent

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

const (
	separator = "@"
	// idBytes is the length of an ID, before it is written in hexadecimal.
	idBytes = 4
)

// UnknownID stands in a message for an ID that only the job's stored state can tell.
const UnknownID = "ID"

// ID returns the ID of the incident with the given facts, which must print the same in each process.
func ID(facts ...any) string {
	sum := sha256.Sum256(fmt.Appendln(nil, facts...))
	return hex.EncodeToString(sum[:idBytes])
}

// Value returns the value that accepts the loss of name in the incident id.
func Value(name, id string) string { return name + separator + id }

// Values returns the Value of each name, separated by commas, as one flag takes them.
func Values(names []string, id string) string {
	var values []string
	for _, name := range names {
		values = append(values, Value(name, id))
	}
	return strings.Join(values, ",")
}

// Replaced returns the value that accepts that the topic with the given ID has replaced an earlier one.
func Replaced(name string, topicID [16]byte) string { return Value(name, ID("replaced", topicID)) }

// Split reverses Value. id is "" for a value that names no incident.
func Split(value string) (name, id string) {
	name, id, _ = strings.CutLast(value, separator)
	return name, id
}

// Given reports whether value names an incident, and is among the values of a flag.
func Given(flag []string, value string) bool {
	_, id := Split(value)
	return id != "" && slices.Contains(flag, value)
}

// Names returns the names for which a flag accepts the incident id.
func Names(flag []string, id string) (names []string) {
	for _, value := range flag {
		if name, of := Split(value); of == id && id != "" {
			names = append(names, name)
		}
	}
	return names
}

// Mentioned returns the names for which a flag accepts any incident.
func Mentioned(flag []string) (names []string) {
	for _, value := range flag {
		if name, id := Split(value); id != "" {
			names = append(names, name)
		}
	}
	return names
}
