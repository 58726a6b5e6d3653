package upgrade

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// Releases up to plan version 5 write a null into a column that is declared NOT NULL or PRIMARY KEY.
// A job that has lately done so would stop after the roll. This file finds it by its output.

// checkNulls adds a refusal for each output with such a null. If the upgrade also edits the
// pipeline, the edit may be the remedy, so a null causes only a warning.
func (u *Upgrade) checkNulls(ctx context.Context) error {
	s := &u.job.Settings
	for _, output := range u.last.Outputs {
		rule := topology.NotNullOf(s.Graph, output.Topic)
		if len(rule.Fields)+len(rule.KeyMembers) == 0 {
			continue
		}
		found, err := u.findNull(ctx, output.Topic, &rule)
		if err != nil && !scan.IsDenied(err) {
			return fmt.Errorf("checking topic %s for nulls: %w", output.Topic, err)
		}
		if found == "" {
			continue
		}

		change := topology.Change{Operator: rule.Sink, Fate: verb.Kept, Warning: true, Reason: found +
			", which this release treats as a record error; give the column a value, as with COALESCE, or " +
			"SET 'table.exec.sink.not-null-enforcer' to 'DROP' to leave such rows out, or to 'IGNORE' to go on writing them"}
		u.Comparison.Changes = append(u.Comparison.Changes, change)
		if u.isUnedited() {
			u.refuse(&RefusedError{change.Reason})
		}
	}
	return nil
}

// findNull describes a record of the job at the end of a topic that violates the rule, or returns "".
func (u *Upgrade) findNull(ctx context.Context, topic string, rule *topology.NotNull) (string, error) {
	own := producersOf(u.last)
	return u.job.searchRecent(ctx, topic, func(partition int, each eachRecord) (string, error) {
		search := nullSearch{rule: rule, own: own, byKey: map[string]nullRecord{}}
		err := each(search.add)
		return search.last().describe(topic, partition), err
	})
}

// nullSearch follows the records of one partition.
type nullSearch struct {
	rule *topology.NotNull
	// own has the producer IDs of the job. If it is empty, all records count as the job's.
	own []int64
	// byKey has the last violation of each key. If the rule lets a record replace another, it has only
	// the keys whose last record is one.
	byKey map[string]nullRecord
}

// nullRecord is a record with null in a column. The zero value stands for none.
type nullRecord struct {
	column string
	offset int64
}

func (r nullRecord) describe(topic string, partition int) string {
	if r.column == "" {
		return ""
	}
	return fmt.Sprintf("the job has written null into the NOT NULL column %s, at offset %d of %s-%d",
		r.column, r.offset, topic, partition)
}

func (s *nullSearch) add(r *scan.Record) {
	column := s.rule.Violation(r.Key, r.Value)
	switch {
	case column != "" && (len(s.own) == 0 || slices.Contains(s.own, r.ProducerID)):
		s.byKey[string(r.Key)] = nullRecord{column, r.Offset}
	case s.rule.Replaces:
		delete(s.byKey, string(r.Key))
	}
}

// last returns the violation with the highest offset, or the zero value.
func (s *nullSearch) last() (last nullRecord) {
	for _, r := range s.byKey {
		if r.offset >= last.offset {
			last = r
		}
	}
	return last
}
