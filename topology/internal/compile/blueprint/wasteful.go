package blueprint

import "github.com/weirstream/weir/topology/internal/runtime/star"

// A star whose inner joins drop most facts costs more than its chain. Only the stored entries tell
// that (star.Census), so the restore gives the comparison access to them through SampleStar.

// IsWasteful reports whether the stored star l is such a star. It is false if the entries cannot be
// read.
func (b *Blueprint) IsWasteful(l *star.Layout) bool {
	census := star.NewCensus(l)
	suspects := census.Suspects()
	if b.SampleStar == nil || len(suspects) == 0 {
		return false
	}

	err := b.SampleStar(l.Home(), suspects, census.Add)
	return err == nil && census.IsWasteful()
}
