package main

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/tests/bench/proc"
)

// Some workloads measure a system under load. It then gets its input at a fixed rate, which this file
// derives from the peak rate that an earlier workload has measured.

const (
	// loadShare is the input rate of a loaded system, as a share of its peak rate.
	loadShare = 0.8
	// leads is how much input a system gets in one burst before the paced load begins. A JVM
	// compiles during the burst. Compiling under load would leave a backlog that takes minutes to
	// clear.
	leads = 30 * time.Second
	// loadLasts is the duration of the paced load. Its first third is not measured.
	loadLasts = 30 * time.Second
)

// loading determines the input rate of a paced workload.
type loading struct {
	// loaded names the workload whose results give the peak rates. Each system gets a share of its
	// own peak. If alike is set, all get half the peak of the slowest system.
	loaded string
	alike  bool
	// rate is in records per second, once it is known. lead is the number of records in the initial
	// burst.
	rate, lead int64
}

// at returns the workload with an input of rate records per second. The initial burst has at most
// warm records, which are enough for a JVM to compile its hot code.
func (w workload) at(rate float64) workload {
	w.rate = int64(rate)
	w.lead = min(w.rate*int64(leads/time.Second), warm)
	w.records = w.lead + w.rate*int64(loadLasts/time.Second)
	return w
}

// withLoads sets the input rate of the cells that derive it from earlier results.
func (o options) withLoads(cells []cell) error {
	for i, c := range cells {
		if c.loaded == "" {
			continue
		}
		rate, err := o.offered(c)
		if err != nil {
			return err
		}
		cells[i].workload = c.at(rate)
	}
	return nil
}

// offered returns the input rate of a cell, in records per second.
func (o options) offered(c cell) (float64, error) {
	if !c.alike {
		peak, err := o.peak(c)
		return cmp.Or(c.share, loadShare) * peak, err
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

// peak returns the system's records per second in the stored results of the workload c.loaded, at
// the longest interval. system.eased makes a variant of a system that runs at half its rate, and
// appends easedName to its name. Such a variant uses the peak of the original system.
func (o options) peak(c cell) (float64, error) {
	r, err := readReport(o.out, c.loaded)
	if err != nil {
		return 0, fmt.Errorf("workload %s tells the load for %s, and is to be measured first: %w", c.loaded, c.id, err)
	}
	if r.Machine != proc.Machine() {
		return 0, fmt.Errorf("the results of workload %s are of another machine, %s: measure it here first",
			c.loaded, r.Machine)
	}
	rows := r.rows()
	at := slices.IndexFunc(rows, func(o *row) bool {
		return o.system == strings.TrimSuffix(c.name, easedName) && len(o.good) > 0
	})
	if at < 0 {
		return 0, errors.New("there is no rate of " + c.name + " in the results of workload " + c.loaded)
	}
	return rows[at].spread(column{of: func(r result) float64 { return r.Rate }}).median, nil
}
