// Package recompute decides where each step gets its entries from. A new or changed reader of a
// table is computed from the stored rows, in a backfill. If that is impossible, the table and all
// its readers start empty. [Plan] is the entry point.
package recompute
