package lasting

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// A record that comes too late for a step is missing from the results. That is damage, unless the
// pipeline says on_late: drop for the record's source. The default of SQL does not count as saying so.
//
// Nothing tells beforehand whether a repair will count such records. It may, by --count-late, by an
// edited WATERMARK, or because no partition is idle in a replay. So each repair covers the entries
// of the topics that it computes again, and its replay adds new entries for the records that it
// drops itself.

// lateTexts words the damage by cause. Each format takes the step and the sources.
var lateTexts = map[notice.Cause]string{
	notice.LateDropped:    "%s has dropped late records of %s",
	notice.LateChange:     "%s has left late changes of %s out of closed windows",
	notice.LateRemoval:    "%s has counted rows of %s that were replaced or deleted after their windows had closed",
	notice.DelayedJoined:  "%s may have missed the matches of late records of %s",
	notice.Disorder:       "%s has ignored late records of %s that precede the first rows of their keys",
	notice.DelayedDropped: "%s has dropped late records of %s that may be no duplicates",
	notice.DelayedPassed:  "%s has passed late records of %s that may be duplicates, or hide later records",
}

// wrongTime is a delay that shows a wrong event time, for which no replay should wait.
const wrongTime = 365 * 24 * time.Hour

// LateJudge turns the late records of one attempt into damage.
type LateJudge struct {
	graph *topology.Graph
	names func() *scriptnames.Names
	// replay is nil unless the attempt replays input for a repair. allowedMillis is the watermark
	// delay that --count-late has granted to that replay.
	replay        *checkpoint.Repair
	allowedMillis int64
}

// NewLateJudge returns the judge of an attempt that begins with the repair and the description of
// its outputs. Both may be nil.
func NewLateJudge(g *topology.Graph, repair *checkpoint.Repair, written *checkpoint.Written) LateJudge {
	j := LateJudge{graph: g, names: sync.OnceValue(func() *scriptnames.Names { return topology.ScriptNames(g) })}
	if repair.In(checkpoint.Replaying) {
		j.replay = repair
		if written != nil {
			j.allowedMillis = written.Late.Delay()
		}
	}
	return j
}

// Add returns list with the damage of the late records in a report.
func (j LateJudge) Add(list damage.List, late []control.LateRecords) damage.List {
	for _, records := range late {
		if e, isDamage := j.entryFor(records); isDamage {
			list = list.Add(e, time.Now())
		}
	}
	return list
}

func (j LateJudge) entryFor(late control.LateRecords) (_ damage.Entry, isDamage bool) {
	cause, _ := notice.Parse(late.Cause)
	operator := stepname.Owner(late.Step)
	sources, disorder := j.unconsenting(operator, late.Source)
	if len(sources) == 0 || j.isHarmless(operator, cause) {
		return damage.Entry{}, false
	}

	e := damage.Entry{
		Kind: damage.Late, Source: operator, Topics: TopicsOf(j.graph, operator),
		Text: fmt.Sprintf(lateTexts[cause], j.names().Subject(operator), strings.Join(sources, " or ")),
		Late: damage.Lateness{Count: late.Count, Earliest: late.Earliest},
	}
	isPlausible := late.Behind > 0 && late.Behind < wrongTime.Milliseconds()
	if isPlausible && !j.isVersion(late.Source, cause) && j.dependsOnDelay(operator, cause) {
		e.Rebuildable, e.Late.DelayMillis = true, late.Behind+max(disorder.Milliseconds(), j.allowedMillis)
	}
	if j.replay == nil {
		return e, true
	}

	e.Topics = slices.DeleteFunc(e.Topics, j.isLeftAlone)
	return e, len(e.Topics) > 0
}

// isHarmless reports whether the results of an operator are right although it has noted the cause.
func (j LateJudge) isHarmless(operator string, cause notice.Cause) bool {
	// A deduplication in SQL keeps the first row of a key, however far apart the rows are. Its TTL
	// only allows it to forget the key, so both decisions are right.
	if cause == notice.DelayedDropped || cause == notice.DelayedPassed {
		return j.graph.Places[operator] != ""
	}
	// Only SQL promises that the first row of a key is the earliest.
	if cause == notice.Disorder {
		return j.graph.Places[operator] == ""
	}
	// By processing time, a row belongs to the window in which it was written, whatever happens to it later.
	return cause == notice.LateRemoval && slices.Contains(j.graph.ProcTime, operator)
}

// unconsenting returns the sources of some late records that do not ask to drop them, and the
// greatest disorder among those. source is empty for the results of several records, which count as
// coming from each stream before the operator, or from each table if there is no stream.
func (j LateJudge) unconsenting(operator, source string) (names []string, disorder time.Duration) {
	candidates := slices.DeleteFunc(slices.Clone(j.graph.Sources), func(s topology.SourceNode) bool {
		return s.Name != source && (source != "" || !fedBy(j.graph, s.Name)[operator])
	})
	isStream := func(s topology.SourceNode) bool { return !s.Shape.Table }
	hasStreams := slices.ContainsFunc(candidates, isStream)

	for _, s := range candidates {
		consents := s.OnLate != nil && s.OnLate.Policy == topology.Drop && !slices.Contains(j.graph.DefaultLate, s.Name)
		if consents || hasStreams && !isStream(s) {
			continue
		}
		names = append(names, s.Name)
		if s.Time != nil {
			disorder = max(disorder, s.Time.Disorder)
		}
	}
	return names, disorder
}

// isVersion reports whether late records are versions that a temporal join has missed. The verdict
// advises no rebuild for them, because that refuses if their topic is compacted, as is usual.
func (j LateJudge) isVersion(source string, cause notice.Cause) bool {
	isItsTable := func(s topology.SourceNode) bool { return s.Name == source && s.Shape.Table }
	return cause == notice.DelayedJoined && slices.ContainsFunc(j.graph.Sources, isItsTable)
}

// dependsOnDelay reports whether --count-late can help. It has no effect on a deduplication or on
// a window over a table. Neither does it help the results that a pattern or LEAD has held back until
// the next record of their key, because no watermark has made those late.
func (j LateJudge) dependsOnDelay(operator string, cause notice.Cause) bool {
	holdsBack := func(a verb.Arg) bool { return a.Name == "match" || a.Name == "over" }
	isBefore := func(o topology.OperatorNode) bool {
		return o.Name != operator && o.Spec != nil && slices.ContainsFunc(o.Spec.Args, holdsBack) &&
			fedBy(j.graph, o.Name)[operator]
	}
	return (cause == notice.LateDropped || cause == notice.DelayedJoined) &&
		!slices.ContainsFunc(j.graph.Operators, isBefore)
}

// isLeftAlone reports whether the replay changes no record of a topic.
func (j LateJudge) isLeftAlone(topic string) bool {
	return slices.Contains(j.replay.Kept, topic) ||
		slices.Contains(j.replay.Silent, topic) && !topology.UseOf(j.graph, topic).Upserts
}
