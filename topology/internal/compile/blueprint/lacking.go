package blueprint

// Lacking lists, by step, the columns that were added after some of its rows were stored, and that
// no pipeline has read since. The columns of a join begin with "left." or "right.".
type Lacking map[string][]string

// LackingOf returns the columns that the rows stored with b lack.
func LackingOf(b *Blueprint) Lacking { return b.lacking }

// SetLacking sets the result of LackingOf.
func SetLacking(b *Blueprint, l Lacking) { b.lacking = l }
