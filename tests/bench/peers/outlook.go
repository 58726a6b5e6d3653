package main

import (
	"fmt"
	"time"
)

// outlook estimates the remaining time for progress messages.
type outlook struct {
	runs, done int
	// left is the estimate for the remaining runs. took is the actual time of the finished runs,
	// and guessed was their estimate.
	left, took, guessed time.Duration
}

// guess estimates the duration of a run on an idle machine, including startup and the output check.
// The figures are rough, and affect only the progress messages.
func (c cell) guess() time.Duration {
	each := 2 * time.Microsecond // the time for one record
	switch {
	case c.loaded != "":
		return 70 * time.Second
	case c.managed(): // Flink with several task managers
		return time.Minute + 2*c.lasts()
	case c.paced:
		each = time.Second / pace
	case c.grown:
		return time.Minute + time.Duration(c.records)*50*time.Microsecond
	case c.onDisk():
		each = 15 * time.Microsecond
	case c.counts():
		each = 4 * time.Microsecond
	}
	return 8*time.Second + time.Duration(c.records)*each
}

// expect adds runs that are still to be made.
func (o *outlook) expect(cells []cell) {
	for _, c := range cells {
		o.runs++
		o.left += c.guess()
	}
}

// did takes note of a run that is done.
func (o *outlook) did(c cell, took time.Duration) {
	o.done++
	o.left -= c.guess()
	o.guessed += c.guess()
	o.took += took
}

// String formats the progress. It corrects the estimate by the finished runs, and damps the
// correction while they are few.
func (o outlook) String() string {
	const trust = time.Minute
	left := float64(o.left) * float64(o.took+trust) / float64(o.guessed+trust)
	return fmt.Sprintf("%d of %d runs done, about %.0f minutes left", o.done, o.runs, time.Duration(left).Minutes())
}
