package seek

import (
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
)

// maxHistory limits the requests of a job, because every manifest lists them.
const maxHistory = 1000

// History lists the requests that a job has applied.
type History []checkpoint.Seek

// Text returns the stored form of h, or "" if h is empty.
func (h History) Text() string {
	if len(h) == 0 {
		return ""
	}
	text, _ := json.Marshal(h) // these types always marshal
	return string(text)
}

// Has reports whether a request was applied. request is in the canonical form.
func (h History) Has(request string) bool {
	return slices.ContainsFunc(h, func(s checkpoint.Seek) bool { return s.Request == request })
}

// Without returns the entries of h that are not in the given history.
func (h History) Without(other History) History {
	return slices.DeleteFunc(slices.Clone(h), func(s checkpoint.Seek) bool { return other.Has(s.Request) })
}

// LeftTopicSince reports whether a source was moved to another topic, or to a recreated one, by a
// request that is in h but not in the earlier history.
func (h History) LeftTopicSince(earlier History) bool {
	return slices.ContainsFunc(h.Without(earlier), func(s checkpoint.Seek) bool { return s.Replaced > 0 })
}

// Pending parses the values of --seek, and returns those that were not applied yet. A value that is
// given twice counts once, and is forced if either is. Pending refuses an invalid value, and one
// that would exceed maxHistory.
func (h History) Pending(values []string) (pending []Request, _ error) {
	for _, text := range values {
		r, err := Parse(text)
		if err != nil {
			return nil, &RefusedError{text: err.Error()}
		}
		if i := slices.IndexFunc(pending, func(p Request) bool { return p.String() == r.String() }); i >= 0 {
			pending[i].Force = pending[i].Force || r.Force
			continue
		}
		if h.Has(r.String()) {
			continue
		}
		if len(h)+len(pending) >= maxHistory {
			return nil, r.Refuse("a job keeps at most %d requests; use on_error for bad records", maxHistory)
		}
		pending = append(pending, r)
	}
	return pending, nil
}

// Option returns r as an option of weir run. A job applies each request only once, so a repetition
// needs a higher Request.Round. Option chooses the first round that was not applied yet.
func (h History) Option(r Request) string {
	for h.Has(r.String()) {
		r.Round = max(r.Round, 1) + 1
	}
	return "--seek=" + r.String()
}

// Unconditional returns h without the skips that have IfFailing set. Those name a record that the
// job had already read, and drop it only where it causes an error, so the consumer must still
// deliver it.
func (h History) Unconditional() History {
	return slices.DeleteFunc(slices.Clone(h), func(s checkpoint.Seek) bool { return s.IfFailing })
}

// Skipped returns the offsets of the skipped records in the partition of p.
func (h History) Skipped(p record.Position) (offsets []int64) {
	for i := range h {
		at := &h[i].Record
		sameTopic := at.Topic == p.Topic && !p.TopicID.Replaces(at.TopicID)
		if sameTopic && at.Partition == p.Partition && at.Source == subscription.SourceOf(p.Source) {
			offsets = append(offsets, at.Offset)
		}
	}
	return offsets
}

// CheckRollback fails if --seek has moved a source, since the savepoint, to a topic of the same
// name with another ID, as in another Kafka cluster. The offsets of the savepoint mean nothing in
// that topic.
func CheckRollback(saved *checkpoint.Savepoint, last *checkpoint.Manifest) error {
	then, _ := checkpoint.SeeksIn(saved.Plan) // the restore reports an unreadable plan
	now, _ := checkpoint.SeeksIn([]byte(last.Plan))
	if !History(now).LeftTopicSince(then) {
		return nil
	}

	for _, was := range saved.Positions {
		replaces := func(is record.Position) bool { return is.Topic == was.Topic && is.TopicID.Replaces(was.TopicID) }
		if slices.ContainsFunc(last.Positions, replaces) {
			return &RewoundError{Source: was.Source}
		}
	}
	return nil
}
