package record

// Front tells how far the records that are in Kafka have been read. A watermark also makes a promise
// about the records that producers have yet to write, so it stops short of the last records of a
// quiet topic. A front passes them, and makes no record late.
//
// Steps with a TTL use the front to tell how far time has got. Package sourceclock computes it. Read,
// Settled and Released are at least the watermark, unless that watermark is only an estimate from
// Kafka timestamps.
type Front struct {
	// Read is a time before which Kafka had no unread record.
	Read int64
	// Settled is a time before which Kafka had no unread record, and no active producer is expected
	// to write one.
	Settled int64
	// Released is a time before which operators stop holding records back, even if Settled is earlier.
	// Unlike Settled, it does not wait for a slow producer.
	Released int64
	// Greatest is the greatest time of any record, apart from those of a producer whose clock is fast.
	Greatest int64
	// Current is the wall-clock time at which no partition had a backlog. It falls to NoTime while any
	// partition has a backlog. It is also NoTime downstream of an operator that still holds records of
	// a backlog.
	Current int64
	// Written is the Kafka timestamp that the slowest partition has reached, or the earliest one that
	// an operator still holds. It is NoTime until each partition with unread records has delivered one.
	Written int64
	// Reached is a wall-clock time. The job has read all records that the partitions of a table had
	// at that time. Only the step that stores the table uses it, and passes on EndOfTime.
	Reached int64
}

// Initial is the due time for the rows that a table without event time already has when the job first
// starts. It applies to the first such row of each key. A snapshot or a compacted topic does not tell
// since when the row has existed, so the row gets the earliest time.
const Initial = MinTime

// FarFuture is in milliseconds. A restore treats a stored time as probably wrong if it is further than
// that ahead of the wall clock. A mix-up of time zones cannot cause so large a difference.
const FarFuture = 26 * 60 * 60 * 1000

// NoFront returns the front of an input of which nothing is known yet.
func NoFront() Front {
	return Front{
		Read: NoTime, Settled: NoTime, Released: NoTime, Greatest: NoTime, Current: NoTime, Written: NoTime,
		Reached: NoTime,
	}
}

// LastFront returns the front of an input that holds no other input back.
func LastFront() Front {
	return Front{
		Read: EndOfTime, Settled: EndOfTime, Released: EndOfTime, Greatest: NoTime, Current: EndOfTime,
		Written: EndOfTime, Reached: EndOfTime,
	}
}

// Raise returns f after the same input has reported next. Only Current and Written can fall.
func (f Front) Raise(next Front) Front {
	return Front{
		Read: max(f.Read, next.Read), Settled: max(f.Settled, next.Settled), Released: max(f.Released, next.Released),
		Greatest: max(f.Greatest, next.Greatest), Current: next.Current, Written: next.Written,
		Reached: max(f.Reached, next.Reached),
	}
}

// Pending returns the front that an operator passes on if further input may still make it emit a
// result for the time t. It limits Read and Settled to t, so that later steps expect that result.
func (f Front) Pending(t int64) Front {
	f.Read = min(f.Read, t)
	f.Settled = min(f.Settled, t)
	return f
}

// HeldAt returns the watermark that an operator passes on while it still holds records with the time t
// or later. It limits Time to t, and also Read, Settled and Released of the front.
func (w Watermark) HeldAt(t int64) Watermark {
	w.Time = min(w.Time, t)
	w.Front = w.Front.Pending(t)
	w.Front.Released = min(w.Front.Released, t)
	return w
}
