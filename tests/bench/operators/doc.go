// Package operators holds the guards of the window and the join, which `make bench B=guard` runs.
// A guard is a benchmark that fails if it costs more than a given multiple of a baseline, called its
// limit. The two run alternately, and each such run is a turn; see package tests/guard.
//
// Each guard passes raw records through a real subtask with real state and takes a checkpoint after
// each turn. Its limit is a plain Go program with maps that computes the same results. The limit uses
// no code of Weir, so an improvement elsewhere cannot make a guard fail.
package operators
