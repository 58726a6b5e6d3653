package cli

import (
	"fmt"
	"strconv"
	"time"
)

// shopEvent is a record of any input of shopQueries. In the table prices, a negative amount deletes the key.
type shopEvent struct {
	id, amount int
	key        string
	at         time.Time
	partition  int32
}

// shopHistory has all records that each input has ever had, in their order.
type shopHistory map[string][]shopEvent

// shopKey is the primary key of an output. A row that belongs to no time has the zero time.
type shopKey struct {
	key string
	at  time.Time
}

func (k shopKey) String() string { return k.key + " at " + k.at.Format("15:04:05.000") }

type shopRows map[shopKey]int

// shopQuery is a query with a model of its result. An edit changes the limit below which amounts count.
type shopQuery struct {
	name, sql string
	inputs    []string
	// span is how far from its time the records of a row can be. It is 0 if the rows have no time.
	span    time.Duration
	appends bool
	model   func(h shopHistory, limit int) shopRows
}

const (
	shopDisorder = time.Second
	// shopMonth is the size of a window that is open from the first record until after the rebuild.
	shopMonth = 10 * time.Minute
	payWithin = 3 * time.Second
)

var shopQueries = []shopQuery{
	windowQuery("tumbling", 2*time.Second, 2*time.Second),
	windowQuery("hopping", 2*time.Second, 6*time.Second),
	windowQuery("monthly", shopMonth, shopMonth),
	appending(windowQuery("reports", 4*time.Second, 4*time.Second)),
	{
		name: "paid", inputs: []string{"purchases", "payments"}, span: payWithin, model: paidPurchases,
		sql: "SELECT CAST(a.id AS STRING), a.ts, COALESCE(b.amount, -1) FROM purchases a LEFT JOIN payments b " +
			"ON a.id = b.id AND b.ts BETWEEN a.ts AND a.ts + INTERVAL '3' SECOND WHERE a.amount < @limit",
	},
	totalQuery("lifetime", "purchases"),
	totalQuery("charged", "fees"),
	{
		name: "priced", inputs: []string{"prices"}, model: priceCounts,
		sql: "SELECT CAST(amount / 10 AS STRING), COUNT(*) FROM prices WHERE amount < @limit GROUP BY amount / 10",
	},
}

func appending(q shopQuery) shopQuery {
	q.appends = true
	return q
}

func windowQuery(name string, slide, size time.Duration) shopQuery {
	interval := func(d time.Duration) string { return fmt.Sprintf("INTERVAL '%.0f' SECOND(3)", d.Seconds()) }
	windows := "TUMBLE(purchases, ts, " + interval(size) + ")"
	if slide != size {
		windows = "HOP(purchases, ts, " + interval(slide) + ", " + interval(size) + ")"
	}

	return shopQuery{
		name: name, inputs: []string{"purchases"}, span: size,
		sql: "SELECT k, window_start, SUM(amount) FROM " + windows +
			" WHERE amount < @limit GROUP BY k, window_start, window_end",
		model: func(h shopHistory, limit int) shopRows {
			rows := shopRows{}
			for _, e := range amountsBelow(h["purchases"], limit) {
				for start := e.at.Truncate(slide); e.at.Sub(start) < size; start = start.Add(-slide) {
					rows[shopKey{e.key, start}] += e.amount
				}
			}
			return rows
		},
	}
}

func totalQuery(name, input string) shopQuery {
	return shopQuery{
		name: name, inputs: []string{input},
		sql: "SELECT k, SUM(amount) FROM " + input + " WHERE amount < @limit GROUP BY k",
		model: func(h shopHistory, limit int) shopRows {
			rows := shopRows{}
			for _, e := range amountsBelow(h[input], limit) {
				rows[shopKey{key: e.key}] += e.amount
			}
			return rows
		},
	}
}

func paidPurchases(h shopHistory, limit int) shopRows {
	rows := shopRows{}
	for _, purchase := range amountsBelow(h["purchases"], limit) {
		key := shopKey{strconv.Itoa(purchase.id), purchase.at}
		rows[key] = -1
		for _, payment := range h["payments"] {
			if delay := payment.at.Sub(purchase.at); payment.id == purchase.id && delay >= 0 && delay <= payWithin {
				rows[key] = payment.amount
			}
		}
	}
	return rows
}

func priceCounts(h shopHistory, limit int) shopRows {
	prices, rows := map[string]int{}, shopRows{}
	for _, e := range h["prices"] {
		prices[e.key] = e.amount
	}
	for _, price := range prices {
		if price >= 0 && price < limit {
			rows[shopKey{key: strconv.Itoa(price / 10)}]++
		}
	}
	return rows
}

func amountsBelow(events []shopEvent, limit int) (kept []shopEvent) {
	for _, e := range events {
		if e.amount < limit {
			kept = append(kept, e)
		}
	}
	return kept
}

// show returns the value of a row as a text, which differs from all values if the row is absent.
func (rows shopRows) show(key shopKey) string {
	if n, found := rows[key]; found {
		return strconv.Itoa(n)
	}
	return "absent"
}
