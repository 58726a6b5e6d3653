package record

// Lags told how far the event times of some sources were behind their Kafka timestamps.
//
// Deprecated: Weir neither fills nor reads it.
type Lags struct {
	Greatest, Least          int64
	Sources, Measured, Heard uint64
	Pending, History         bool
}

// NoLags returns the lags of an input that measures none.
//
// Deprecated: Weir does not use Lags.
func NoLags() Lags { return Lags{Greatest: NoTime, Least: EndOfTime} }

// SourceBit returns the bit of a source in Lags.
//
// Deprecated: Weir does not use Lags.
func SourceBit(source int32) uint64 { return 1 << (source & 63) }

// Spread returns the distance between the greatest and the least lag, if there is one.
func (l Lags) Spread() (millis int64, known bool) {
	if l.Least == EndOfTime {
		return 0, false
	}
	return l.Greatest - l.Least, true
}
