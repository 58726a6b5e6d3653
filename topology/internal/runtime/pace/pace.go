// Package pace has the facts by which a keyed step keeps the order of time for a TTL. A verb states
// its Needs, the planner derives a Step from them, and package keyed acts on it.
package pace

import "github.com/weirstream/weir/topology/internal/eval/scalar"

// Needs describes a built-in verb. With the zero value, a verb follows only the watermark.
type Needs struct {
	// Flexible is true if the verb can take a record of any time, unless it reports late ones.
	Flexible bool
	// TTL is the shortest TTL of the verb in milliseconds, or 0.
	TTL   int64
	Order Order
	// Picks is not nil if only the order of some values matters for ByArrival. It is the list of those.
	Picks *scalar.Call
}

// Order tells in which order a verb must get the records of a backlog.
type Order uint8

// The orders.
const (
	// ByTime is the order of time.
	ByTime Order = iota
	// ByArrival is the order of time, except that the records of a key keep their order in their
	// partition.
	ByArrival
	// AnyBetweenExpiries allows any order among the records that fall between two expiries of their
	// key. A count is an example: its last value before each expiry is the same in all such orders,
	// and only its intermediate results differ.
	AnyBetweenExpiries
	// Any allows any order, because each result has the same due time in all of them.
	Any
)

// Step describes a keyed step of a plan.
type Step struct {
	// TTL is the shortest TTL that depends on the order of the step's records, or 0.
	TTL int64
	// Sorts is true if the step sorts a backlog, although it takes live records on arrival.
	Sorts bool
	// Resumes is true if the step sorts only if it is restored with records, as after an edit that
	// has moved the sorting to the stage before it.
	Resumes bool
	Order   Order
	// Mixes is always false. Programs can name it through verb.Context.
	Mixes bool
	// BothTimes is true for a deduplication that counts Kafka timestamps, even if its source replaces them.
	BothTimes bool
	// Joined is true downstream of a join. A pair has the Kafka timestamp of either of its records.
	Joined bool
	// Retains is true if no later step depends on when the step removes a group over a stream.
	Retains bool
	// Finalizes is true if the timers of the step make rows final.
	Finalizes bool
	// WithoutKafka is true if the records come from files or a test, and so have no time of arrival.
	WithoutKafka bool
	// Calm has, for each side of a join, the time after a change in which a row does not become final.
	Calm [2]int64
	// Loads is true if a lookup waits until the results have caught up.
	Loads bool
	// Closes is true if the step has results that only the watermark may cause.
	Closes bool
	// Settles is true if no record can be late for the step, or for a step after it.
	Settles bool
	// Merges is true if the results are true rows only while the changes of a record have one due time.
	Merges bool
}

// Shortest returns the least of the TTLs that are not 0, or 0.
func Shortest(ttls ...int64) (shortest int64) {
	for _, ttl := range ttls {
		if ttl > 0 && (shortest == 0 || ttl < shortest) {
			shortest = ttl
		}
	}
	return shortest
}
