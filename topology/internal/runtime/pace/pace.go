// Package pace has the facts by which a keyed step keeps the order of time for a TTL. A verb states
// its Needs, the planner derives a Step from them, and package keyed acts on it.
//
// A backlog is old input, which the job reads much faster than it was written, and so out of order
// between partitions. A record that comes hours early would find its key expired. In
//
//	orders -> count by shop -> sum by city with a TTL of 1h
//
// the sum must therefore sort a backlog by time. So must the count, although it has no TTL, because
// its results feed the sum. The package comment of keyed defines "due time", "final" and "front".
package pace

import "github.com/weirstream/weir/topology/internal/eval/scalar"

// Needs describes a built-in verb. With the zero value, a verb follows only the watermark.
type Needs struct {
	// Flexible is true if no record can be too late for the verb, so that it need not follow the
	// watermark strictly. The planner ignores the field for an operator that reports late records.
	Flexible bool
	// TTL is the shortest TTL of the verb in milliseconds, or 0.
	TTL int64
	// Order is the order in which the verb needs a backlog.
	Order Order
	// Picks lists the values whose order makes the verb need ByArrival, such as day for first(day).
	// If all of them are part of the key, the order cannot affect the results, and the compiler does
	// not warn of it. Picks is nil if the verb has no such list.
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
	// and only its intermediate results differ. A record still waits if an expiry of its key may lie
	// between it and the records that it would overtake.
	AnyBetweenExpiries
	// Any allows any order, even across an expiry, so no record waits for its turn. A regular join
	// whose results are no table has it: the due time of a result does not depend on the order.
	Any
)

// Step tells a keyed step of a plan how to treat time. The planner fills it in from the needs of
// the step's own verb and of all steps downstream.
type Step struct {
	// TTL is the shortest TTL of this step or of one downstream, in milliseconds, or 0.
	TTL int64
	// Sorts is true if the step sorts a backlog, although it takes live records on arrival.
	Sorts bool
	// Resumes is true for a verb with a TTL whose backlog is sorted by the stage Order before it. The
	// verb's own queue is then normally unused. It resumes sorting only if a restore brings records
	// that were queued in it before an edit.
	Resumes bool
	// Order is the order in which the step sorts a backlog.
	Order Order
	// Mixes is always false. It remains because users' programs can name it through verb.Context.
	Mixes bool
	// BothTimes is true for a deduplication that forgets a key only once its TTL has passed both by
	// event time and by Kafka timestamps.
	BothTimes bool
	// Joined is true downstream of a join. A joined record carries the Kafka timestamp of just one of
	// its two input records, which may be the older one. The step therefore raises that timestamp to
	// at least the event time. It also takes the due time of such a record for the record's own time
	// (keyed.Call.ownTime).
	Joined bool
	// Retains is true for a step that groups a stream, if nothing downstream has a TTL, a window or
	// a lookup. It then does not matter when exactly the step removes an expired group. So after
	// records with old event times, the step keeps its groups until their TTL has also passed on the
	// wall clock (keyed/removal.go).
	Retains bool
	// Finalizes is true if the timers of the step make rows final. The time at which a key expires
	// is then part of the results, so the step adds no safety margin to it. The step also keeps its
	// front from passing its next timer, so that later steps wait for the final rows.
	Finalizes bool
	// ExpiryHidden is true for an aggregate if no result of the job depends on when its groups start
	// again. No record then waits, and a group continues as long as its expiry is open.
	ExpiryHidden bool
	// WithoutKafka is true if the records come from files or a test, and so have no time of arrival.
	// A TTL then counts only the times of the records, even with BothTimes.
	WithoutKafka bool
	// Calm has, for each side of a join, the milliseconds after a change in which a row cannot become
	// final. For the results of an aggregate, that is its TTL. While the join sorts a backlog, a
	// record may have to wait until it is known whether the row that it matches is final. Within that
	// time after the row's last change, the join handles the record without that wait.
	Calm [2]int64
	// Loads is true if the results feed the table of a lookup, whose stream waits until that table
	// has caught up. While the step still holds records of a backlog, it then sets Loading in its
	// watermark. Otherwise the lookup would start before those rows have reached its table.
	Loads bool
	// Closes is true if the step has results that it may emit only once the watermark has passed
	// their time, as a window has. The step then holds its front back to its watermark. Otherwise a
	// TTL downstream could expire a key for which such a result is still to come.
	Closes bool
	// Settles is true if no record can be late for the step, or for a step downstream. The step may
	// then follow the front, and so emit the last records of a quiet topic, which the watermark
	// never passes.
	Settles bool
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
