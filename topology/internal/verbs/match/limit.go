package match

import (
	"cmp"
	"fmt"

	"github.com/weirstream/weir/internal/formats/rowpattern"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/verb"
)

// A key has room for a limited number of runs and bytes, so a call discards the attempts that do not
// fit, and keeps the older ones. The option limit asks for that, also at the limit of bytes: runs grow,
// so no number of them is sure to fit. Without that option, such a loss is an error, unless a match of
// the same call would have discarded those attempts too (the option skip).

// overflow describes the attempts that the current call has discarded for lack of room.
type overflow struct {
	// cut counts the attempts of a pattern with the option limit.
	cut int64
	// oldest and newest are the numbers of the first records of those without it, or 0.
	oldest, newest int64
	// runs is the number of runs that had room before one of those.
	runs int
}

// discard notes an attempt. runs is the number of runs that have room before it.
func (o *overflow) discard(first int64, runs int) {
	o.oldest, o.newest, o.runs = min(cmp.Or(o.oldest, first), first), max(o.newest, first), runs
}

// supersede forgets the discarded attempts if match would have ended them all.
func (o *overflow) supersede(match run) {
	if match.first < o.oldest && o.newest < match.resume {
		o.oldest, o.newest = 0, 0
	}
}

// err returns an error if an attempt of the key was lost that might have had a result.
func (o *overflow) err(key []byte) error {
	if o.newest == 0 {
		return nil
	}
	excess := "partial matches of more than 4 MiB"
	if o.runs >= rowpattern.MaxPartial {
		excess = "more than 100,000 partial matches"
	}
	return fmt.Errorf("the key %q would have %s; shorten the time limit of the pattern, or keep only the oldest ones "+
		"with limit: %d (in SQL, LIMIT %[3]d PARTIAL MATCHES before DEFINE)",
		clip.Middle(string(key), 64), excess, max(o.runs, 1))
}

// ExactCheck returns the check of the stored runs for the cells that become exact, or nil. Runs with
// such a cell are never parked.
func (s *State) ExactCheck(stored verb.State) func(verb.Entry) error {
	was, ok := stored.(*State)
	if !ok {
		return nil
	}
	checks := map[int]func(acc []byte) error{}
	for _, is := range s.Cells {
		if i := is.source(was.Cells); i >= 0 && is.Exact && !was.Cells[i].Exact {
			checks[i] = accumulate.Fields{is.Field}.ExactCheck(accumulate.Fields{was.Cells[i].Field})
		}
	}
	if len(checks) == 0 {
		return nil
	}

	var e entry
	steps := len(was.steps())
	return func(stored verb.Entry) error {
		if stored.Table != partialTable {
			return nil
		}
		if err := e.decode(stored.Value, steps, len(was.Cells)); err != nil {
			return err
		}
		return e.checkCells(checks)
	}
}

// checkCells applies to each run the checks, which are listed by the index of their cell.
func (e *entry) checkCells(checks map[int]func(acc []byte) error) error {
	for _, r := range e.runs {
		for i, check := range checks {
			if cell := r.cells[i]; len(cell) > 0 && string(cell) != unknown {
				if err := check(cell); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
