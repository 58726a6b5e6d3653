package seek

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/topics/groupstart"
)

func partitionOf(p record.Position) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: p.Topic, Partition: p.Partition}
}

// move sets the positions of the source that r names to the offsets at r.Time, or to those that
// r.Group has committed. The watermarks carry over. It refuses a source without stored positions, a
// run with --until, and a second move of the same source in one attempt. It refuses a risky move
// (see checkRisks) unless r is forced.
func (s *Seeker) move(ctx context.Context, r Request, source *groupstart.Source) (Result, error) {
	before := s.stored(r)
	switch {
	case len(before) == 0:
		return Result{}, r.Refuse("the source has no stored offsets; remove the flag, and set the start of the source")
	case s.Settings.Until != "":
		return Result{}, r.Refuse("the input of a run with --until is fixed; use a new job name")
	}
	for _, planned := range source.Topics {
		if slices.Contains(s.moved, planned.Name) {
			return Result{}, r.Refuse("another new --seek moves %s too; remove one of them", planned.Name)
		}
		s.moved = append(s.moved, planned.Name)
	}

	after, err := s.target(ctx, r, source, before)
	if err == nil && !r.Force {
		err = s.checkRisks(ctx, r, source, before, after)
	}
	if err != nil {
		return Result{}, err
	}

	for i, p := range after {
		after[i].Clock = before.clockAt(p)
	}
	others := slices.DeleteFunc(slices.Clone(s.Positions), func(p record.Position) bool {
		return r.Covers(p.Source, p.Topic)
	})
	s.Positions = slices.Concat(others, after)
	// The job normally does not overwrite offsets that someone else has committed to its own consumer
	// group. It may overwrite those that it has just been moved to, so note them.
	if r.Kind == ToGroup && r.Group == s.Settings.Group {
		s.Translated = append(s.Translated, after...)
	}
	return describeMove(before, after), nil
}

// target returns the new positions. Their Clock, which holds the watermark, is left for move to set.
func (s *Seeker) target(
	ctx context.Context, r Request, source *groupstart.Source, before stored,
) ([]record.Position, error) {
	if r.Kind == ToGroup {
		return s.atGroup(ctx, r, source, before)
	}
	if r.Time.After(time.Now()) {
		return nil, r.Refuse("that time is in the future; check its time zone")
	}
	return s.Reader.PositionsFrom(ctx, source, r.Time.UnixMilli())
}

// atGroup returns the positions at the committed offsets of r.Group. A source can move in this way
// to a copy of its topic, for which a tool such as MirrorMaker has translated the offsets of the
// group. Such a tool writes no offset for a partition that is empty, or that the job has not read
// yet, so that partition starts at its beginning. Any other missing offset is an error.
func (s *Seeker) atGroup(
	ctx context.Context, r Request, source *groupstart.Source, before stored,
) ([]record.Position, error) {
	offsets, err := s.Reader.Offsets(ctx, source)
	if err != nil {
		return nil, err
	}
	after, err := s.Reader.PositionsFrom(ctx, source, kafka.Earliest)
	if err != nil {
		return nil, err
	}
	logs, err := s.logsOf(ctx, source)
	if err != nil {
		return nil, err
	}

	var missing []kafka.TopicPartition
	for i, p := range after {
		tp := partitionOf(p)
		offset, committed := offsets[tp]
		was, found := before.of(p)
		unread := found && was.Offset == 0
		if committed {
			after[i].Offset = offset
		} else if !unread && p.Offset < logs[tp].End {
			missing = append(missing, tp)
		}
	}
	// A group without any offset is acceptable only for a move to a copy of the topic (Replaced is
	// above 0) in which no partition needs one.
	if len(offsets) == 0 && (len(missing) > 0 || describeMove(before, after).Replaced == 0) {
		return nil, r.Refuse("the group has no offsets in topic %s; correct its name, or wait until the mirror has "+
			"translated them", source.Topics[0].Topic)
	}
	if len(missing) > 0 {
		return nil, r.Refuse("the group has no offset in %s; set them with kafka-consumer-groups.sh --reset-offsets",
			groupstart.List(missing))
	}
	return after, nil
}

func (s *Seeker) logsOf(ctx context.Context, source *groupstart.Source) (map[kafka.TopicPartition]kafka.Extent, error) {
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	return s.Reader.Kafka.Extents(ctx, source.Partitions())
}

// describeMove compares the positions before and after a move. It counts the offsets that are
// skipped and repeated, and describes each partition that has moved. Replaced counts the partitions
// that had no position in their present topic, and whose offsets therefore cannot be compared.
func describeMove(before, after stored) (result Result) {
	note := func(p record.Position, format string, args ...any) {
		result.Details = append(result.Details, partitionOf(p).String()+" "+fmt.Sprintf(format, args...))
	}
	for _, p := range after {
		switch was, sameLog := before.inLogOf(p); {
		case !sameLog:
			result.Replaced++
			note(p, "starts at offset %d", p.Offset)
		case p.Offset > was.Offset:
			result.Skipped += p.Offset - was.Offset
			note(p, "skips offsets %d to %d", was.Offset, p.Offset-1)
		case p.Offset < was.Offset:
			result.Repeated += was.Offset - p.Offset
			note(p, "repeats offsets %d to %d", p.Offset, was.Offset-1)
		}
	}
	for _, was := range before {
		if _, sameLog := after.inLogOf(was); !sameLog {
			note(was, "of the former topic was read up to offset %d", was.Offset)
		}
	}

	result.Summary = summarize(&result, len(after))
	return result
}

func summarize(r *Result, partitions int) string {
	within := fmt.Sprintf("skips %d offsets, and processes %d a second time", r.Skipped, r.Repeated)
	replaced := fmt.Sprintf("starts %d of %d partitions in a log that is new to the job, where Weir cannot tell "+
		"whether records are skipped or repeated", r.Replaced, partitions)
	switch r.Replaced {
	case 0:
		return within
	case partitions:
		return replaced
	}
	return within + "; it " + replaced
}
