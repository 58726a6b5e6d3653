package notice

// Effect tells what a Cause means for the results. weir status uses it for its verdict, which says
// whether the job is healthy.
type Effect uint8

// The effects. They start at 1, so that a test can find a Cause that the table effects lacks.
const (
	// Intended is for what a correct pipeline also does.
	Intended Effect = iota + 1
	// Passing is for results that are incomplete for a while, and that the job corrects by itself.
	Passing
	// Suspect is for records whose results may not be what the user expects.
	Suspect
	// Mistake is for a likely mistake in the pipeline. Such a notice describes the pipeline and not
	// single records, so it still applies after its count has stopped growing.
	Mistake
	// Loss is for records that are missing from the results, although the pipeline asks for them.
	Loss
)

var effects = [causes]Effect{
	Unmatched: Intended, UnmatchedKept: Intended, TopCut: Intended, FailedInCopy: Intended,
	NullDropped: Intended,

	// A compacted topic has tombstones whose rows are gone.
	DeleteUnknown: Intended,

	UnsettledHeld: Passing, UnsettledWritten: Passing, WrittenInParts: Passing, ErrorReplaced: Passing,

	Disorder: Suspect, FastClock: Suspect, Idleness: Suspect, Added: Suspect, Restored: Suspect,
	TableBehind: Suspect, DeletionForgotten: Suspect,
	DelayedPassed: Suspect, Epoch: Suspect, NullKeyPart: Suspect, KeyMoved: Suspect, FieldNulled: Suspect,
	TimeReplaced: Suspect, FutureTime: Suspect, DelayedJoined: Suspect, ClockSkew: Suspect, HistoryMixed: Suspect,
	KafkaKeyKept: Suspect, KeyShared: Suspect, LateRemoval: Suspect, EncodingInDoubt: Suspect,
	DeletedEarly: Suspect, VersionExpired: Suspect,
	// These follow from a start, an end or a limit that the user has chosen.
	WindowCut: Suspect, WindowSkipped: Suspect, WindowPartial: Suspect,

	RankedAsText: Mistake, LeftBeforeMatch: Mistake, RightBeforeMatch: Mistake, FirstMatch: Mistake,

	Late: Loss, LateDropped: Loss, DelayedDropped: Loss, Dropped: Loss, DeadLetter: Loss, MatchCut: Loss,
	DeleteDropped: Loss, LateChange: Loss,
}

// Effect returns what c means for the results.
func (c Cause) Effect() Effect { return effects[c] }
