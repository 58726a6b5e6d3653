package record

// Lags tells whether the times of some sources come from one clock. The lag of a partition is how many
// milliseconds its event times are behind its Kafka timestamps. It is negative if they are ahead.
type Lags struct {
	// Greatest is the greatest lag, or NoTime. Least is the least of those that are steady, or EndOfTime.
	Greatest, Least int64
	// Sources has the SourceBit of each source that measures its lag. Measured has those that know one.
	Sources, Measured uint64
	// Heard has the sources that have had a record. A tombstone or a late record tells no lag.
	Heard uint64
	// Pending is true while the unread records of a partition will tell its lag.
	Pending bool
	// History is true if a partition seems to have a history that was loaded later. Its lag says
	// nothing about its clock, and is left out. History is also true if new records have old Kafka timestamps.
	History bool
}

// NoLags returns the lags of an input that measures none.
func NoLags() Lags { return Lags{Greatest: NoTime, Least: EndOfTime} }

// SourceBit returns the bit of a source in Lags. Sources that are 64 apart share one.
func SourceBit(source int32) uint64 { return 1 << (source & 63) }

// Spread returns the distance between the slowest clock and the fastest steady one, if there is one.
func (l Lags) Spread() (millis int64, known bool) {
	if l.Least == EndOfTime {
		return 0, false
	}
	return l.Greatest - l.Least, true
}

// add includes another input.
func (l *Lags) add(other *Lags) {
	l.Greatest = max(l.Greatest, other.Greatest)
	l.Least = min(l.Least, other.Least)
	l.Sources |= other.Sources
	l.Measured |= other.Measured
	l.Heard |= other.Heard
	l.Pending = l.Pending || other.Pending
	l.History = l.History || other.History
}
