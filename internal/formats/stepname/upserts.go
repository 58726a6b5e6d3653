package stepname

import "strings"

// UpsertSorter is the role of the operator with which a script sorts a stream for a table with a primary key.
const UpsertSorter = "upsert-sorted"

// SortsUpserts reports whether a step belongs to such an operator. A stored plan has no other trace of that key.
func SortsUpserts(step string) bool { return strings.Contains(step, "-"+UpsertSorter) }
