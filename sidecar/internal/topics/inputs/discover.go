package inputs

import (
	"context"
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// Discover returns the topics that the sources of g name, and those that their patterns match now.
// It asks the brokers only if there is a pattern. With a *PatternError, it also returns the topics.
func Discover(ctx context.Context, cluster *kafka.Cluster, g *topology.Graph, ledger string) ([]string, error) {
	if !g.HasPatterns() {
		return g.Inputs(nil), nil
	}
	existing, err := cluster.TopicNames(ctx)
	if err != nil {
		return nil, err
	}
	for i := range g.Sources {
		if s := &g.Sources[i]; s.TopicPattern != "" && err == nil {
			err = check(s, len(s.Matching(existing)), ledger)
		}
	}
	return g.Inputs(existing), err
}

// check returns a *PatternError if the pattern of s matches the ledger, too many topics, or none. A
// source without partitions would have an infinite watermark, which would close all windows.
func check(s *topology.SourceNode, matches int, ledger string) error {
	e := &PatternError{source: s}
	switch {
	case s.Reads(ledger):
		e.problem = "matches the job's ledger " + ledger + ": narrow the pattern"
	case matches == 0:
		e.NoMatch, e.problem =
			true, "matches no topic: create one, correct the pattern (a regular expression for the whole name), "+
				"or grant this user the Read ACL on the topics (Kafka hides a topic from a user without Describe, "+
				"which Read includes)"
	case matches > subscription.MaxTopics:
		e.problem = fmt.Sprintf("matches %d topics, and the limit is %d: narrow the pattern", matches, subscription.MaxTopics)
	default:
		return nil
	}
	return e
}

// PatternError says that a job cannot read the topics that a pattern matches.
type PatternError struct {
	// NoMatch is true if there are none.
	NoMatch bool
	source  *topology.SourceNode
	problem string
}

// Error names the source, the pattern and the fix.
func (e *PatternError) Error() string {
	return fmt.Sprintf("source %s: topic_pattern %s %s", e.source.Name, e.source.TopicPattern, e.problem)
}

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *PatternError) OperatorDecides() bool { return true }

// DeletedError says that a matching topic with stored positions no longer exists.
type DeletedError struct {
	// Source is the name in the positions.
	Source, Topic string
	// Losses has the DeletionAt of each such topic, beginning with this one.
	Losses []string
}

// DeletionAt returns the value of --accept-loss for the deletion of the topic of p, which is the first
// stored position in it.
func DeletionAt(p record.Position) string {
	return consent.Value(p.Source, consent.ID("deleted", p.TopicID, p.Partition, p.Offset))
}

// Error names the topic.
func (e *DeletedError) Error() string {
	return fmt.Sprintf("source %s: topic %s was deleted, and it may have had records that the job had not read",
		subscription.SourceOf(e.Source), e.Topic)
}

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *DeletedError) OperatorDecides() bool { return true }

// Loss returns the values of --accept-loss that let the job forget the topics.
func (e *DeletedError) Loss() string { return strings.Join(e.Losses, ",") }
