// Package joins chooses the kind, the keys and the time bounds of a join. It also builds lookups
// and UNNEST.
package joins
