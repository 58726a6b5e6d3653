// Package verbstate compares the stored state of a step with the state that its verb has now. It
// first converts what all verbs share, such as columns and clocks. The verb judges the remaining
// differences.
package verbstate
