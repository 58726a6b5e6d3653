// Package subscription has the rules for sources that select their topics by a pattern.
//
// The plan has one source for each matching topic, called SOURCE/TOPIC. Checkpoints, in-flight
// files and buffered records refer to sources by that name, and records with equal times are ordered
// by it. So nothing that is stored depends on when a topic was discovered.
package subscription

import (
	"fmt"
	"regexp"
	"strings"
)

const (
	// MaxTopics limits the topics that one pattern matches.
	MaxTopics = 500
	// maxPattern limits a pattern, in bytes.
	maxPattern = 4096
)

// Pattern selects topics by their whole name. The nil Pattern matches nothing.
type Pattern struct {
	cluster string
	re      *regexp.Regexp
}

// Compile parses a regular expression in the syntax of RE2. If text has the form CLUSTER:PATTERN,
// the result matches topics of that Kafka cluster. Otherwise it matches topics of the job's own
// cluster.
func Compile(text string) (*Pattern, error) {
	if len(text) > maxPattern {
		return nil, fmt.Errorf("it is longer than %d bytes", maxPattern)
	}
	cluster, text := CutCluster(text)
	re, err := regexp.Compile(text)
	if err != nil {
		return nil, err
	}
	re.Longest() // if any match covers the whole name, the leftmost longest one does
	return &Pattern{cluster, re}, nil
}

// Matches reports whether p matches the whole name of a topic. It never matches an internal topic.
func (p *Pattern) Matches(topic string) bool {
	cluster, topic := CutCluster(topic)
	return p != nil && cluster == p.cluster && topic != "" && !isInternal(topic) &&
		len(p.re.FindString(topic)) == len(topic)
}

// isInternal reports whether a topic belongs to Kafka, or holds the commits, the checkpoints or the
// redrive progress of any job.
func isInternal(topic string) bool {
	return strings.HasPrefix(topic, "__") || strings.HasSuffix(topic, "-weir-ledger") ||
		strings.HasSuffix(topic, "-weir-checkpoints") || strings.HasSuffix(topic, "-weir-redrive")
}

// separator occurs neither in the name of a source nor in that of a topic.
const separator = "/"

// Name returns the name of the plan's source for one topic of a pattern.
func Name(source, topic string) string { return source + separator + topic }

// Split is the inverse of Name. For any other name, it returns that name and "".
func Split(name string) (source, topic string) {
	source, topic, _ = strings.Cut(name, separator)
	return source, topic
}

// SourceOf returns the name that a source of the plan has in the pipeline file.
func SourceOf(name string) string {
	source, _ := Split(name)
	return source
}
