package barrier

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
)

// Mode determines what happens to a channel that delivers a barrier before the other channels do.
type Mode uint8

const (
	// Aligned blocks the channel, so that its records after the barrier stay out of the snapshot.
	Aligned Mode = iota
	// AtLeastOnce keeps reading the channel. Records after the barrier may be part of the snapshot,
	// and are processed again after a restart.
	AtLeastOnce
)

// ErrProtocol marks events and barriers that a correct peer or driver never produces. It ends the attempt: what has
// been written since the last committed checkpoint cannot be trusted.
var ErrProtocol = errors.New("protocol violated")

// Aligner decides when a barrier passes one chain of one subtask. An aligned barrier passes once it
// has arrived on all input channels. An unaligned barrier passes earlier; see Overtake.
//
// The subtask's goroutine owns the Aligner, which allocates only for errors.
type Aligner struct {
	mode Mode
	// last is the newest barrier that each channel has delivered. passed is the newest barrier that
	// has passed the chain.
	last   []record.CheckpointID
	passed record.CheckpointID
	// newest is the barrier with the highest checkpoint so far, and zero before the first barrier.
	// end is the checkpoint of the final barrier, or 0 until that barrier arrives.
	newest record.Barrier
	end    record.CheckpointID
}

// NewAligner returns an aligner for the given number of channels, which are numbered from 0. The
// first barrier to arrive sets the attempt and the first checkpoint. After that, each channel must
// deliver every barrier, in order.
func NewAligner(channels int, mode Mode) *Aligner {
	// This is a deliberate bug of a test build, which proves that the end-to-end checks detect it.
	if planted.Is(planted.SkipAlignment) {
		mode = AtLeastOnce
	}
	return &Aligner{mode: mode, last: make([]record.CheckpointID, channels)}
}

// Held reports whether channel is blocked, so that no records may be taken from it. Either it has
// delivered a barrier that other channels have not, or it has a barrier outstanding (see Owes).
func (a *Aligner) Held(channel int) bool {
	return a.mode == Aligned && a.last[channel] != a.passed
}

// Owes reports whether channel has yet to deliver a barrier that has already passed the chain
// unaligned (see Overtake). The caller must then take that barrier out of the channel without first
// processing the records before it. The checkpoint must store those records as in-flight data: the
// state does not include them, and their source will not replay them.
func (a *Aligner) Owes(channel int) bool { return a.last[channel] < a.passed }

// Next is the barrier that channel delivers next.
func (a *Aligner) Next(channel int) record.CheckpointID { return a.last[channel] + 1 }

// Arrive records that channel has delivered b. It returns true if that completes the alignment. The
// blocked channels are then released, and the caller must forward the barrier. An error wraps
// ErrProtocol and leaves the aligner unchanged.
func (a *Aligner) Arrive(channel int, b record.Barrier) (done bool, err error) {
	if channel < 0 || channel >= len(a.last) || b.Checkpoint < 1 {
		return false, fmt.Errorf("%w: barrier %d on channel %d of %d", ErrProtocol, b.Checkpoint, channel, len(a.last))
	}
	if a.newest == (record.Barrier{}) {
		a.begin(b)
	}
	if err := a.check(channel, b); err != nil {
		return false, err
	}
	a.last[channel] = b.Checkpoint
	if b.Checkpoint > a.newest.Checkpoint {
		a.newest = b
	}
	if b.Final {
		a.end = b.Checkpoint
	}
	if b.Checkpoint <= a.passed { // b has passed unaligned, and this channel has only caught up
		return false, nil
	}
	for _, n := range a.last {
		if n < b.Checkpoint {
			return false, nil
		}
	}
	a.passed = b.Checkpoint
	return true, nil
}

// Overtake lets b pass as an unaligned barrier, before all channels have delivered it. It returns
// false if b has already passed.
//
// Channels that have delivered b are released. The others are blocked until they deliver it, which
// is quick because an unaligned barrier ignores backpressure. A final barrier must be aligned, so
// that a graceful stop emits the results of all records read.
func (a *Aligner) Overtake(b record.Barrier) (passes bool, err error) {
	if a.newest == (record.Barrier{}) {
		a.begin(b)
	}
	if b.Checkpoint <= a.passed {
		return false, nil
	}
	// Only the next barrier of this attempt may pass unaligned, and never the final one. If a
	// channel has delivered that barrier already, b must equal it.
	if b.Final || b.Attempt != a.newest.Attempt || b.Checkpoint != a.passed+1 ||
		b.Checkpoint == a.newest.Checkpoint && b != a.newest {
		return false, fmt.Errorf("%w: barrier %d of attempt %d cannot overtake, after barrier %d of attempt %d",
			ErrProtocol, b.Checkpoint,
			b.Attempt, a.passed, a.newest.Attempt)
	}
	a.passed = b.Checkpoint
	if b.Checkpoint > a.newest.Checkpoint {
		a.newest = b
	}
	return true, nil
}

// begin initializes the aligner from the first barrier that it sees, as if the barrier before b had
// arrived on all channels and had passed.
func (a *Aligner) begin(b record.Barrier) {
	for i := range a.last {
		a.last[i] = b.Checkpoint - 1
	}
	a.passed = b.Checkpoint - 1
	a.newest = record.Barrier{Checkpoint: b.Checkpoint - 1, Attempt: b.Attempt}
}

// check returns an error if b cannot follow the barriers seen so far.
func (a *Aligner) check(channel int, b record.Barrier) error {
	refuse := func(why string) error {
		return fmt.Errorf("%w: barrier %d of attempt %d on channel %d %s", ErrProtocol, b.Checkpoint, b.Attempt, channel, why)
	}
	switch {
	case b.Attempt != a.newest.Attempt:
		return refuse(fmt.Sprintf("belongs to another attempt than %d", a.newest.Attempt))
	case b.Checkpoint != a.last[channel]+1:
		return refuse(fmt.Sprintf("follows barrier %d", a.last[channel]))
	case a.mode == Aligned && a.last[channel] > a.passed:
		return refuse(fmt.Sprintf("came while the channel is held for barrier %d", a.last[channel]))
	case b.Checkpoint == a.newest.Checkpoint && b != a.newest:
		return refuse("differs from the same barrier on another channel")
	case a.end != 0 && b.Checkpoint > a.end:
		return refuse(fmt.Sprintf("follows the final barrier %d", a.end))
	// Another channel has delivered this checkpoint already, and only one of the two marks it as
	// final.
	case b.Final != (b.Checkpoint == a.end) && b.Checkpoint <= a.newest.Checkpoint:
		return refuse("disagrees with another channel on where the stream ends")
	}
	return nil
}
