// Package verbstate compares the stored state of a step with the state that its verb has now. It
// first converts what all verbs share, such as columns and clocks. The verb judges the remaining
// differences.
//
// If a join's input gains a column, for example, this package plans the conversion of the stored
// rows, and edits the stored description to match. The join then sees no difference. [Compare] is
// the entry point.
package verbstate
