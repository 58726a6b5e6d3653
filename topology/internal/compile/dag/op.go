package dag

// Op is the relational operation that a verb performs. Rules test the Op rather than the name of a
// verb, so a rule for Project covers both map and set. verbs.go gives each verb its Op.
type Op string

// The kinds of verbs.
const (
	Filter      Op = "filter"      // selects records, as filter, route and a branch do
	Project     Op = "project"     // computes one value from each value, as map and set do
	Unnest      Op = "unnest"      // computes a list of values from each value
	Deduplicate Op = "deduplicate" // selects the first record of a key
	Aggregate   Op = "aggregate"   // summarizes the records of a key or window
	Join        Op = "join"        // matches the records of two inputs
	TopN        Op = "top_n"       // ranks whole records
	Extension   Op = "extension"   // runs code that the compiler cannot see into
)
