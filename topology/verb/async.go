package verb

import "github.com/weirstream/weir/record"

// Async is an Operator that waits for I/O in other goroutines; see [Compiled.Async]. Process must
// copy the records that it keeps, and their results come later from Poll. Process itself may have
// results only while no earlier work is unfinished. Advance must hold the watermark back for the
// unfinished records.
type Async interface {
	Timed
	// Poll appends the results of finished work to b, which arrives empty, and starts further work.
	// It never blocks. The goroutines of the operator call [Context.Wake] when they finish.
	Poll(b *record.Batch) (worked bool, err error)
	// Waiting returns the number of unfinished records and timers. An aligned barrier waits for 0.
	Waiting() int
	// Full reports whether the operator should get no further records for now.
	Full() bool
	// Pending returns records from which Process can redo the unfinished work after a restore. An
	// unaligned barrier stores them as in-flight data, so their bytes must never change. The operator
	// continues the work, whose effects then belong to the next checkpoint.
	Pending() []record.Record
	// Close abandons the unfinished work and waits for the goroutines.
	Close()
}
