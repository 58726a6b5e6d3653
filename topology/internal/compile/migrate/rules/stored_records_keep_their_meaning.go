package rules

import (
	"fmt"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
)

// Suppose that a map upstream of a join changes price from cents to euros, and the map downstream
// drops its division by 100. Each pipeline is right, but a stored order would come out 100 times
// too high.
//
// Some state consists of whole records: those that wait for the watermark or for a match, and the
// rows of a list or a table. The old pipeline has computed them, and the new one reads them. If
// only the steps before the state have changed, they give the results of the old pipeline. If only
// the steps that read them have changed, they give those of the new one. If both have changed, they
// give the results of neither: a record may lack a field, or have it in another unit.

// StoredRecordsKeepTheirMeaning refuses stored records that the pipeline would misread. If the
// steps before the state have changed in a way that it accepts, it adds a note to the transition.
// No note is needed if the stored columns that are in use still mean the same. If the restore
// converts the stored timestamps to a new precision (CastsStreams), that difference is harmless, so
// the plans are compared without precisions.
func (r OnInputs) StoredRecordsKeepTheirMeaning(p diff.Pair, t *decision.Transition) string {
	if !p.CastsStreams(t.Inputs()) {
		return r.paths.judge(p, t)
	}
	p = p.WithoutDigits()
	return newRecordPaths(p.Before, p.Now).judge(p, t)
}

// recordPaths compares the paths to and from stored records. It caches its results for all steps.
// inputs compares the steps before the state, and contents does so without the filters. columns
// compares them for single columns. readers compares the steps downstream of the state.
type recordPaths struct {
	inputs, contents, readers *diff.Paths
	columns                   *diff.ColumnPaths
}

// newRecordPaths returns the comparisons for two plans. A diff.Paths checks that each path of its
// plan From also exists in its plan To. For readers, From is the new plan, because a removed reader
// does no harm, while an added one might. A path ends at an aggregate, whose results are no longer
// the same records.
func newRecordPaths(before, now *blueprint.Blueprint) recordPaths {
	inputs := &diff.Paths{From: before, To: now, StopAtAggregates: true}
	return recordPaths{
		inputs:   inputs,
		contents: &diff.Paths{From: before, To: now, StopAtAggregates: true, SkipSelections: true},
		readers:  &diff.Paths{From: now, To: before, StopAtAggregates: true},
		columns:  diff.NewColumnPaths(inputs),
	}
}

// judge returns why the stored records of a step would be misread, or "".
func (r recordPaths) judge(p diff.Pair, t *decision.Transition) string {
	was, is := p.Was, p.Is
	switch {
	// No step upstream has changed, so the stored records are like the new ones.
	case r.inputs.SameInputs(was.From, is.From):
	// This rule does not apply in three cases. The step stores no input records, or it stores
	// finished results that are already encoded for a sink, or it normally processes records on
	// arrival and queues them only at times, as during a backlog. Package waiting checks such a
	// queue.
	case !inspect.StoresRecords(p.Now.Verbs(), was), inspect.SortsResults(was), p.QueuesOnlyBacklog():
		t.Note("its input is now computed in another way, which applies only to new records")
	// The steps before it have changed, but the stored columns in use still mean the same.
	// SameResults checks that for the stored results of an aggregate.
	case r.columns.SameWhereRead(t.From, t.To, t.Inputs()), diff.SameResults(p.Before, p.Now, was, is):
	case r.contents.BothSidesChanged(was, is):
		return "the steps before both of its sides have changed, so it would match old records with new ones; " +
			"dropping the state loses the stored records; to keep them, change one side at a time, " +
			"with a copy of any step that both sides share"
	// Only the steps upstream have changed, so the stored records give the old pipeline's results.
	case r.readers.ReadAsBefore(is, was):
		t.Note("its input is now computed in another way, and its stored records keep their old fields and values")
	default:
		return fmt.Sprintf(
			"the edit changes both how its stored records are computed and how they are read, so they could be "+
				"misread; to keep them, deploy the change of its input first, and the rest once %s",
			inspect.ReplacedWhen(is))
	}
	return ""
}
