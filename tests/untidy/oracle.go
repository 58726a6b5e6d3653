package untidy

import (
	"cmp"
	"slices"
)

// Errors counts how a result differs from the right one.
type Errors struct {
	// Lost counts the errors from state that has expired too early: Count has too low a total, First
	// has let a duplicate pass, Join lacks a pair, or Enrich has missed an update of the table.
	Lost int
	// Kept counts the opposite errors, from state that has outlived its TTL.
	Kept int
}

// Judge compares the rows in the topic Result with those that follow from the true times. If the topic
// has a primary key, rows must be its compacted content.
func (q Query) Judge(records []Record, rows []Row) (e Errors) {
	// surplus has, for each subject, the amount in rows minus that in the right result.
	surplus := map[subject]int{}
	for _, row := range rows {
		about, amount := q.weigh(records, row)
		surplus[about] += amount
	}
	for _, row := range q.Rows(records) {
		about, amount := q.weigh(records, row)
		surplus[about] -= amount
	}

	for _, amount := range surplus {
		e.Lost += max(-amount, 0)
		e.Kept += max(amount, 0)
	}
	return e
}

// subject identifies what a row is about.
type subject [2]int

// weigh returns what a row is about, and an amount that is higher the more state the job has
// remembered. Judge can thus tell lost state from state that was kept too long.
//
// For Count, the amount is the total of the key. For First, a row counts -1, because a duplicate
// passes if the job has forgotten its original. For Join, each pair counts 1. For Enrich, the amount
// is the position of the joined version among those of its key. A version is a record of the topic
// Versions.
func (q Query) weigh(records []Record, row Row) (_ subject, amount int) {
	switch q {
	case Count:
		return subject{row.Key}, row.N
	case First:
		return subject{row.Key, records[row.ID].Happened}, -1
	case Join:
		return subject{row.ID, row.N}, 1
	default:
		for _, r := range records[:row.N+1] {
			if r.Topic == Versions && r.Key == row.Key {
				amount++
			}
		}
		return subject{row.ID}, amount
	}
}

// Rows returns the right result, in no particular order.
func (q Query) Rows(records []Record) (rows []Row) {
	byKey := map[int][]Record{}
	for _, r := range records {
		byKey[r.Key] = append(byKey[r.Key], r)
	}

	ofKey := map[Query]func([]Record) []Row{Count: lastTotal, First: firstRows, Join: joined, Enrich: enriched}[q]
	for _, history := range byKey {
		slices.SortStableFunc(history, func(a, b Record) int { return cmp.Compare(a.Happened, b.Happened) })
		rows = append(rows, ofKey(history)...)
	}
	return rows
}

// lastTotal returns the result of Count for the records of one key, in the order of their true
// times. A pause of at least the TTL resets the total, if the Kafka timestamps show it too.
func lastTotal(history []Record) []Row {
	var total Row
	for i, r := range history {
		if i == 0 || min(r.Happened-history[i-1].Happened, r.Timestamp-history[i-1].Timestamp) >= TTL {
			total = Row{Key: r.Key}
		}
		total.ID = max(total.ID, r.ID)
		total.N++
	}
	return []Row{total}
}

// firstRows returns the result of First for one key. A record passes if it is the first, or if it
// has happened at least a TTL after the last one that passed.
func firstRows(history []Record) (rows []Row) {
	var passed int
	for i, r := range history {
		if i == 0 || r.Happened-passed >= TTL {
			rows = append(rows, Row{Key: r.Key, ID: r.ID})
			passed = r.Happened
		}
	}
	return rows
}

// joined returns the result of Join for one key: the pairs that have happened at most a TTL apart.
func joined(history []Record) (rows []Row) {
	for _, left := range ofTopic(history, Left) {
		for _, right := range ofTopic(history, Right) {
			if max(left.Happened-right.Happened, right.Happened-left.Happened) <= TTL {
				rows = append(rows, Row{left.Key, left.ID, right.ID})
			}
		}
	}
	return rows
}

// enriched gives each left record the version that is current at the end of its TTL.
func enriched(history []Record) (rows []Row) {
	versions := ofTopic(history, Versions)
	for _, left := range ofTopic(history, Left) {
		for _, version := range slices.Backward(versions) {
			if version.Happened <= left.Happened+TTL {
				rows = append(rows, Row{left.Key, left.ID, version.ID})
				break
			}
		}
	}
	return rows
}

func ofTopic(records []Record, topic string) []Record {
	return slices.DeleteFunc(slices.Clone(records), func(r Record) bool { return r.Topic != topic })
}
