// Package verbstate compares the stored state of a step with the state that its verb has now. It
// first converts what all verbs share, such as columns and clocks. The verb judges the remaining
// differences.
//
// If a join's input gains a column, for example, this package plans the conversion of the stored
// rows, and edits the stored description to match. The join then sees no difference. [Compare] is
// the entry point.
//
// The package uses these terms; ../../doc.go has more:
//   - A blueprint is the description of a pipeline that a checkpoint stores. Before and Now are the
//     stored and the new blueprint, and Was and Is are the two steps that are compared.
//   - The arguments of a state (StateArgs) are the options on which it depends, such as top.n.
//   - An entry is one key and value in the stored state. A migration rewrites entries.
//   - The clock of a source is where its times come from: a field, or the Kafka timestamp.
//   - A step takes records on arrival if it does not wait for the watermark.
//   - A sorted copy (Copied) is a second run of a step for the readers that need the order of time.
//   - A top is the verb that keeps the first N rows of each key.
//   - The stage Rows of a source or an operator stores its results as a table.
package verbstate
