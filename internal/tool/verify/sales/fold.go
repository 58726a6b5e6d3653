// Package sales checks a job that joins orders with a table of products and sums them by category
// in tumbling windows. It writes both inputs, computes the windows by itself, and compares them with
// the committed output. Like package verify, it shares no code with the job.
package sales

import (
	"encoding/json"
	"fmt"
	"time"
)

// WindowSize is the size of the job's windows. Disorder is the least time.disorder that the job
// needs so that no order is late.
const (
	WindowSize = 2 * time.Second
	Disorder   = 500 * time.Millisecond
)

// products is the number of rows in the table.
const products = 30

func productKey(product int) string { return fmt.Sprintf("product-%d", product) }

func categoryOf(product int) string {
	return [...]string{"books", "games", "garden", "music", "tools"}[product%5]
}

// window identifies an output row. start is in epoch milliseconds.
type window struct {
	category string
	start    int64
}

// totals are the aggregates of a window.
type totals struct {
	Orders int64 `json:"orders"`
	Cents  int64 `json:"cents"`
}

// fold holds the windows that the job must write.
type fold map[window]totals

func (f fold) add(product int, cents, at int64) {
	w := window{categoryOf(product), at - at%WindowSize.Milliseconds()}
	f[w] = totals{f[w].Orders + 1, f[w].Cents + cents}
}

// Verdict counts what the comparison found.
type Verdict struct {
	// Orders is the number of orders written, and Windows the number of rows that they must give.
	Orders, Windows int64
	// Lost rows never came and Duplicated rows came again. Wrong rows have other totals, or belong
	// to no window.
	Lost, Duplicated, Wrong int64
}

// OK reports whether every window was written once with the right totals. A check without windows
// proves nothing.
func (v Verdict) OK() bool { return v.Windows > 0 && v.Lost+v.Duplicated+v.Wrong == 0 }

// String returns the verdict as one line.
func (v Verdict) String() string {
	return fmt.Sprintf("join and window: %d orders in %d windows, %d lost, %d duplicated, %d wrong",
		v.Orders, v.Windows, v.Lost, v.Duplicated, v.Wrong)
}

// comparison judges output rows against a complete fold.
type comparison struct {
	want    fold
	seen    map[window]bool
	verdict Verdict
}

func newComparison(want fold) *comparison {
	c := &comparison{want: want, seen: map[window]bool{}}
	for _, t := range want {
		c.verdict.Orders += t.Orders
	}
	c.verdict.Windows, c.verdict.Lost = int64(len(want)), int64(len(want))
	return c
}

// add judges one output record.
func (c *comparison) add(key, value []byte) {
	var row struct {
		Start int64 `json:"window_start"`
		totals
	}
	err := json.Unmarshal(value, &row)
	w := window{string(key), row.Start}
	want, known := c.want[w]
	switch {
	case err != nil || !known:
		c.verdict.Wrong++
	case c.seen[w]:
		c.verdict.Duplicated++
	default:
		c.seen[w] = true
		c.verdict.Lost--
		if row.totals != want {
			c.verdict.Wrong++
		}
	}
}
