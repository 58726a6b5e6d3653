package groupstart

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/broker/kafka"
)

// Error says why a source cannot start at the offsets of its group.
type Error struct {
	text string
	loss string
}

// Error names the source, the group and the fix.
func (e *Error) Error() string { return e.text }

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *Error) OperatorDecides() bool { return true }

// Loss returns the value of --accept-loss that overrides the error, or "".
func (e *Error) Loss() string { return e.loss }

func newError(s *Source, format string, args ...any) *Error {
	return &Error{text: fmt.Sprintf("source %s: consumer group %s ", s.Name, s.Start.Group) + fmt.Sprintf(format, args...)}
}

func deniedError(s *Source) error {
	return newError(s, "cannot be read: %s; grant this user the Describe ACL on that group",
		kafka.CodeName(kafka.ErrGroupDenied))
}

// noOffsetsError is for a group without an offset in the source's topics. others are the topics in
// which the group has offsets.
func noOffsetsError(s *Source, others []string) error {
	if len(others) == 0 {
		return newError(s, "does not exist, or has no offsets (they expire after the brokers' offsets.retention.minutes): "+
			"correct sources.%s.start.group, or choose another start", s.Name)
	}
	var topics []string
	for _, t := range s.Topics {
		topics = append(topics, t.Topic)
	}
	return newError(s, "has no offsets in %s, only in %s: correct the group or the topic in sources.%s",
		List(topics), List(others), s.Name)
}

func incompleteError(s *Source, missing []kafka.TopicPartition) error {
	return newError(s, "has no offset in %s: add otherwise: earliest or otherwise: latest to sources.%s.start, "+
		"like the group's auto.offset.reset",
		List(missing), s.Name)
}

func unreadError(s *Source, topics []string) error {
	return newError(s,
		"has no offsets in %s, so otherwise: latest would skip all records there: narrow sources.%s.topic_pattern, "+
			"use otherwise: earliest, or give the group offsets with kafka-consumer-groups.sh --reset-offsets",
		List(topics), s.Name)
}

func rangeError(s *Source, p kafka.TopicPartition, offset int64, log kafka.Extent) *Error {
	problem := fmt.Sprintf("starts at %d, so records were deleted before the group read them", log.First)
	if offset > log.End {
		problem = fmt.Sprintf("ends at %d, so the log was truncated or the offset belongs to another cluster", log.End)
	}
	return newError(s, "has offset %d in %v, but the partition %s: "+
		"reset the group's offset with kafka-consumer-groups.sh", offset, p, problem)
}

// maxListed limits the names in an error.
const maxListed = 10

// List returns the first items for a message.
func List[T any](items []T) string {
	var names []string
	for _, item := range items[:min(len(items), maxListed)] {
		names = append(names, fmt.Sprint(item))
	}
	if more := len(items) - maxListed; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), more)
	}
	return strings.Join(names, ", ")
}
