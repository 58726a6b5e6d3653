package untidy

import (
	"cmp"
	"slices"
)

// Errors counts how a result differs from the right one.
type Errors struct {
	// Lost comes from state that has ended early: a total is too low, a copy has passed, a pair is
	// missing, or a row has missed a version.
	Lost int
	// Kept is the opposite, and comes from state that has outlived its TTL.
	Kept int
}

// Judge compares the rows in the topic Result with those that follow from the true times. If the topic
// has a primary key, rows must be its compacted content.
func (q Query) Judge(records []Record, rows []Row) (e Errors) {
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

// weigh returns an amount for a row that grows with the state that the job has remembered.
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

// lastTotal counts the records since the last pause of a TTL.
func lastTotal(history []Record) []Row {
	var total Row
	for i, r := range history {
		if i == 0 || r.Happened-history[i-1].Happened >= TTL {
			total = Row{Key: r.Key}
		}
		total.ID = max(total.ID, r.ID)
		total.N++
	}
	return []Row{total}
}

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
