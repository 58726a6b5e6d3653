package seek

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/topics/groupstart"
	"github.com/weirstream/weir/topology"
)

// checkRisks refuses a move that may do more than skip records. It names all risks at once, because
// Request.Force accepts them all.
func (s *Seeker) checkRisks(ctx context.Context, r Request, source *groupstart.Source, before, after stored) error {
	risks := slices.Concat(repeats(before, after), reorderings(before, after, topology.OffsetUsers(s.Settings.Graph)))
	if r.Kind == ToTime {
		logs, err := s.logsOf(ctx, source)
		if err != nil {
			return err
		}
		risks = append(risks, gaps(before, after, logs)...)
	}

	if len(risks) == 0 {
		return nil
	}
	return &OfferError{
		Cause: r.Refuse("%s", strings.Join(risks, "; ")), Advice: "SOURCE+force accepts that", Options: []string{r.forced()},
	}
}

// repeats describes the offsets that the job would process again. before and after are the
// positions before and after the move.
func repeats(before, after stored) []string {
	var ranges []string
	for _, p := range after {
		if was, sameLog := before.inLogOf(p); sameLog && p.Offset < was.Offset {
			ranges = append(ranges, fmt.Sprintf("%d to %d of %v", p.Offset, was.Offset-1, partitionOf(p)))
		}
	}
	if len(ranges) == 0 {
		return nil
	}
	return []string{"the job has processed offsets " + groupstart.List(ranges) + ", which would count twice"}
}

// gaps describes the partitions in which a move to a time may miss records. If the move lands on
// the oldest remaining record of a partition, Kafka may already have deleted earlier records that
// were written after the target time.
//
// There is one exception. If the move goes back in no partition and forward in some, the user does
// not want to read anything again. A partition whose position stays the same then misses nothing,
// because the job has already read its deleted records.
func gaps(before, after stored, logs map[kafka.TopicPartition]kafka.Extent) []string {
	move := describeMove(before, after)
	forward := move.Skipped > 0 && move.Repeated == 0

	var trimmed []kafka.TopicPartition
	for _, p := range after {
		was, sameLog := before.inLogOf(p)
		hasRead := sameLog && was.Offset == p.Offset
		// The new position is the first remaining offset of a partition whose earlier records were
		// deleted.
		if p.Offset > 0 && p.Offset <= logs[partitionOf(p)].First && !(forward && hasRead) {
			trimmed = append(trimmed, partitionOf(p))
		}
	}
	if len(trimmed) == 0 {
		return nil
	}
	return []string{"the oldest records of " + groupstart.List(trimmed) + " were deleted, perhaps some after that time"}
}

// reorderings describes the risks of a move to a copy of the topic, as in another cluster, whose
// offsets are below those that the job has seen. users names the parts of the pipeline that depend
// on offsets; see topology.OffsetUsers.
func reorderings(before, after stored, users []string) (risks []string) {
	lowered := slices.ContainsFunc(after, func(p record.Position) bool {
		_, sameLog := before.inLogOf(p)
		return !sameLog && slices.ContainsFunc(before, func(was record.Position) bool {
			return was.Partition == p.Partition && was.Offset > p.Offset
		})
	})
	if !lowered {
		return nil
	}

	// Only a source with event time sets Timed, and only a table sets Measured. Such a table takes a
	// change with a lower offset than its stored row for outdated, unless the change is later by more
	// than the watermark delay; see topology/internal/runtime/stage/rows.go.
	if slices.ContainsFunc(before, func(p record.Position) bool { return p.Clock.Timed && p.Clock.Measured }) {
		risks = append(risks, "the new offsets are lower, so the table ignores a change within the watermark delay "+
			"of a stored row, unless the producers have paused for twice that delay")
	}
	if len(users) > 0 {
		risks = append(risks, "the new offsets are lower, and "+groupstart.List(users)+" may order or identify "+
			"records by their offsets, so new records can be taken for older or repeated ones")
	}
	return risks
}
