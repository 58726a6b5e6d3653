package main

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"
)

const (
	// loadShare is how much a loaded system has to do of what it can.
	loadShare = 0.8
	// leads is how long records come at the usual pace first, where that is less: a system that starts under its load has a backlog, which takes minutes
	// to work off with what is left of its core.
	leads = 20 * time.Second
	// loadLasts is how long the load lasts then, of which the first third does not count.
	loadLasts = 30 * time.Second
)

// at is the workload with a load of so many records a second.
func (w workload) at(rate float64) workload {
	w.rate = int64(rate)
	w.records = w.lead() + w.rate*int64(loadLasts/time.Second)
	return w
}

// lead is how many records come before the load.
func (w workload) lead() int64 { return min(pace, w.rate) * int64(leads/time.Second) }

// load is how many records a second a cell gets.
func (o options) load(c cell) (float64, error) {
	if !c.alike {
		peak, err := o.peak(c)
		return loadShare * peak, err
	}
	slowest := math.Inf(1)
	for _, s := range c.systems {
		peak, err := o.peak(cell{workload: c.workload, system: s})
		if err != nil {
			return 0, err
		}
		slowest = min(slowest, peak)
	}
	return slowest / 2, nil
}

// peak is how many records a second a system has done of the same work, by the results that are there.
func (o options) peak(c cell) (float64, error) {
	r, err := readReport(o.out, c.loaded)
	if err != nil {
		return 0, fmt.Errorf("workload %s tells the load for %s, and is to be measured first: %w", c.loaded, c.id, err)
	}
	if r.Machine != machine() {
		return 0, fmt.Errorf("the results of workload %s are of another machine, %s: measure it here first", c.loaded, r.Machine)
	}
	rows := r.rows()
	at := slices.IndexFunc(rows, func(o *row) bool { return o.system == c.name && len(o.good) > 0 })
	if at < 0 {
		return 0, errors.New("there is no rate of " + c.name + " in the results of workload " + c.loaded)
	}
	return rows[at].spread(column{of: func(r result) float64 { return r.Rate }}).median, nil
}
