package restore

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/topics/groupstart"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/sidecar/internal/topics/seek"
	"github.com/weirstream/weir/txsink"
)

// An input topic may be replaced by a mirrored copy, for example after a move to another Kafka
// cluster. The stored offsets mean nothing there. This file recognizes that case, and makes the
// error suggest the --seek that continues at the offsets which the mirror has translated.

// mirrorCheck refuses replaced input topics that seem to be copies. The usual remedy for a replaced
// topic, --accept-loss, would read the copy as new input, and so count its records twice.
//
// Kafka deletes a group's offsets with their topic. So if the job's group has offsets in the new
// topic, somebody has translated them, and the error offers --seek.
type mirrorCheck struct {
	settings *settings.Settings
	kafka    *kafka.Cluster
	catalog  *checkpoint.Catalog
	// txns is nil if the check runs beside a running job, and not as part of an attempt.
	txns   *txsink.Transactions
	layout Layout
	// fromSavepoint is true if the positions are those of --from-savepoint. The group at which a
	// source is configured to start is then never offered; see groupsFor.
	fromSavepoint bool
	// precedesCopy is true if the restored savepoint is older than a move to another topic. The
	// group's offsets then belong to a later checkpoint, and do not match the savepoint's state. So
	// offerCopies refuses a replaced topic without suggesting a --seek.
	precedesCopy bool
}

const copyAdvice = "the input seems to be mirrored; --seek keeps the state, so check that its target corresponds " +
	"to the offsets that the job restores"

// offerCopies fails if an input topic was replaced by a copy in which a consumer group has
// translated offsets. The error suggests the --seek that continues at those offsets. Later checks
// report any other replaced topic.
func (c mirrorCheck) offerCopies(
	ctx context.Context, edit string, positions []record.Position, applied seek.History,
) error {
	offer := new(seek.OfferError)
	var losses []string
	checked := map[string]bool{}
	resuming := inputs.Resuming(c.settings.Graph, positions)
	for _, p := range positions {
		if checked[p.Source] {
			continue
		}
		checked[p.Source] = true

		source, cause := c.replacement(ctx, edit, p, resuming)
		if cause == nil {
			continue
		}
		if c.precedesCopy {
			return &seek.RewoundError{Source: source}
		}
		if c.settings.AcceptsLoss(cause.Loss()) {
			continue
		}
		option := c.copyOption(ctx, source, applied, false) // false: the job is still in its Kafka cluster
		if option != "" && !slices.Contains(offer.Options, option) {
			offer.Cause, offer.Options = cause, append(offer.Options, option)
			losses = append(losses, cause.Loss())
		}
	}

	if offer.Cause == nil {
		return nil
	}
	offer.Advice = copyAdvice + "; if it is no copy, pass --accept-loss=" + strings.Join(losses, ",") + " instead"
	return offer
}

// lossError is an error that a value of --accept-loss overrides.
type lossError interface {
	error
	Loss() string
}

// replacement finds out whether the source of p now reads another topic than the one in p. If so,
// it returns the name by which --seek selects the source, and an error value that describes the
// change. Otherwise it returns "" and nil.
func (c mirrorCheck) replacement(
	ctx context.Context, edit string, p record.Position, resuming map[string]bool,
) (string, lossError) {
	node := inputs.Node(c.settings.Graph, p.Source)
	switch {
	// The source was removed, reads a file, or reads a topic that Weir itself fills. No mirror
	// applies.
	case node == nil || node.File != nil || c.settings.Graph.Fills()[node.Topic] != nil:
		return "", nil
	// The source reads none of the topics in which it has positions.
	case !resuming[node.Name]:
		return node.Name, &consumer.RenamedError{
			Source: node.Name, Old: p.Topic, New: node.Topic + node.TopicPattern, Edit: edit,
		}
	// The source continues in other topics, and this one has left its pattern or was deleted.
	case !node.Reads(p.Topic) || c.layout.Partitions[p.Topic] == 0:
		return "", nil
	}

	// An error in getting the topic's metadata is ignored here, because the consumer reports it later.
	if t, err := c.kafka.Topic(ctx, p.Topic); err == nil && record.TopicID(t.ID).Replaces(p.TopicID) {
		return p.Source, &consumer.RecreatedError{
			Source: p.Source, Topic: p.Topic, Partition: -1, Old: p.TopicID, New: record.TopicID(t.ID),
		}
	}
	return "", nil
}

// refuseOtherCluster fails if m was taken against another Kafka cluster, unless that is accepted.
func (c mirrorCheck) refuseOtherCluster(ctx context.Context, m *checkpoint.Manifest) error {
	lost, err := ledgerLoss{settings: c.settings, kafka: c.kafka, layout: c.layout}.describe(ctx, m)
	// Strange is true if no topic of the job has the ID that the checkpoint recorded.
	if err != nil || !lost.Strange || c.settings.AcceptsLoss(lost.Consent) {
		return err
	}
	return c.offerMove(ctx, lost, m)
}

// offerMove returns the error for a job that now runs against another Kafka cluster, which lost
// describes. If any input seems to be mirrored, the error suggests --seek instead of --accept-loss.
// It does so for all sources, because the mirror may not have translated the offsets of the others
// yet.
func (c mirrorCheck) offerMove(ctx context.Context, lost *failure.LostLedgerError, m *checkpoint.Manifest) error {
	offer := &seek.OfferError{Cause: lost, Advice: copyAdvice}
	applied := seeksIn([]byte(m.Plan))
	moves := pendingMoves(c.settings, applied)
	mirrored := len(moves) > 0
	// These positions still need a --seek: they are in the job's own Kafka cluster, and no pending
	// move replaces them.
	local := staying(inputs.Local(m.Positions), moves)
	for _, s := range c.layout.Plan.Sources {
		if slices.ContainsFunc(local, func(p record.Position) bool { return p.Source == s.Name }) {
			option := c.copyOption(ctx, s.Name, applied, true) // true: the job is in another Kafka cluster
			mirrored = mirrored || option != ""
			own := seek.Request{Source: s.Name, Kind: seek.ToGroup, Group: c.settings.Group}
			offer.Options = append(offer.Options, cmp.Or(option, applied.Option(own)))
		}
	}
	if !mirrored {
		return withoutOffer(lost, local, c.settings.Group)
	}

	// --seek takes care of the sources, so --accept-loss needs to name only the ledger and the
	// outputs.
	lost.Others = slices.DeleteFunc(lost.Others, func(value string) bool {
		name, _ := consent.Split(value)
		return !hasTopic(m.Outputs, name)
	})
	offer.Options = append(offer.Options, "--accept-loss="+lost.Loss())
	return offer
}

// withoutOffer returns the error for a job in another Kafka cluster in which no input seems to be
// mirrored. If it returns lost unchanged, the command line prints a ready command with
// --accept-loss. That would be bad advice if the job has read any input: until the mirror has
// translated the offsets, a mirrored topic looks like one that was created again. The result is then
// an untranslatedError.
func withoutOffer(lost *failure.LostLedgerError, read []record.Position, group string) error {
	if !slices.ContainsFunc(read, func(p record.Position) bool { return p.Offset > 0 }) {
		return lost
	}
	return &untranslatedError{lost, group}
}

// untranslatedError means that the job is in another Kafka cluster, in which its group has no
// offsets.
type untranslatedError struct {
	lost  *failure.LostLedgerError
	group string
}

// Error says what to do with and without a mirror.
func (e *untranslatedError) Error() string {
	return e.lost.Error() + ". Wait until the mirror has translated the offsets of group " + e.group +
		", and start the job again to get the command. If no input is mirrored, add --accept-loss=" + e.lost.Loss()
}

// Unwrap returns the error of the ledger.
func (e *untranslatedError) Unwrap() error { return e.lost }

// Loss returns "", so that no instance prints a command with --accept-loss.
func (e *untranslatedError) Loss() string { return "" }

// offerMoveFrom fails if the savepoint s was taken against another Kafka cluster. It checks only a
// savepoint that lists the job's ledger with another ID than ledgerID, the present one. The error
// names all options that the move needs at once, so that the user need not find them one start at a
// time.
func (c mirrorCheck) offerMoveFrom(
	ctx context.Context, s *checkpoint.Savepoint, ledgerID record.TopicID, applied seek.History,
) error {
	ledger := c.settings.Ledger
	replaced := func(t checkpoint.Topic) bool { return t.Topic == ledger && ledgerID.Replaces(t.ID) }
	// If a --seek has moved a source to another topic since the savepoint, the group's offsets no
	// longer correspond to the savepoint, so a --seek to that group must not be offered.
	hasMoved := applied.LeftTopicSince(seeksIn(s.Plan))
	if hasMoved || !slices.ContainsFunc(s.Outputs, replaced) {
		return nil
	}

	m := &checkpoint.Manifest{Checkpoint: s.Checkpoint, Outputs: s.Outputs, Positions: s.Positions, Plan: string(s.Plan)}
	return c.refuseOtherCluster(ctx, m)
}

// copyOption returns the --seek that moves the named source to a consumer group with translated
// offsets, or "" if no group has offsets for it. otherCluster is true if the whole job has moved to
// another Kafka cluster.
func (c mirrorCheck) copyOption(ctx context.Context, name string, applied seek.History, otherCluster bool) string {
	ctx, cancel := context.WithTimeoutCause(ctx, c.settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()

	request := seek.Request{Source: name, Kind: seek.ToGroup}
	var source groupstart.Source
	for _, planned := range c.layout.Plan.Sources {
		if request.Covers(planned.Name, planned.Topic) {
			source.Topics = append(source.Topics, planned)
		}
	}
	if len(source.Topics) == 0 {
		return ""
	}

	for _, request.Group = range c.groupsFor(ctx, subscription.SourceOf(name), otherCluster) {
		if group, err := c.kafka.Group(ctx, request.Group, source.Partitions()); err == nil && len(group.Offsets) > 0 {
			return applied.Option(request)
		}
	}
	return ""
}

// groupsFor returns the consumer groups that may have translated offsets for a source. If the
// source is configured to start at a group's offsets, that group counts only if the setting has
// just changed. Otherwise the job has long passed those offsets. The job's own group counts in
// another Kafka cluster, or if somebody other than Weir may have written its offsets.
func (c mirrorCheck) groupsFor(ctx context.Context, source string, otherCluster bool) (groups []string) {
	graph := c.settings.Graph
	start := inputs.Node(graph, source).Start
	before, err := inputs.ReadStarts(ctx, c.catalog)
	isNew := err == nil && !c.fromSavepoint && before[source] != inputs.StartsOf(graph)[source]
	if isNew && start.Group != "" {
		groups = append(groups, start.Group)
	}
	if otherCluster || c.groupWasEdited(ctx) {
		groups = append(groups, c.settings.Group)
	}
	return groups
}

// groupWasEdited reports whether somebody other than Weir may have written the offsets of the job's
// group. It returns false if it cannot tell, as beside a running job.
func (c mirrorCheck) groupWasEdited(ctx context.Context) bool {
	if c.txns == nil {
		return false
	}
	weirs, err := c.txns.GroupIsWeirs(ctx)
	return err == nil && !weirs
}
