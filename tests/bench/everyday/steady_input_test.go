package everyday

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A table has one row for so many events.
const perBuyer, perArticle, perMaker = 10, 20, 2000

// steadyTopics are the inputs of the directory steady. The first input.size records of each fill the
// state, and the later ones are the traffic.
var steadyTopics = []topic{
	{"makers", kgo.Lz4Compression(), perMaker, maker, asUpdates},
	{"articles", kgo.Lz4Compression(), perArticle, article, asUpdates},
	{"buyers", kgo.Lz4Compression(), perBuyer, buyer, asUpdates},
	{"purchases", kgo.Lz4Compression(), 1, purchase, asUpdates},
	{"visits", kgo.Lz4Compression(), 1, visit, asJSON},
	{"messages", kgo.Lz4Compression(), 4, message, asJSON},
}

// row returns each row of a table once, and then random ones.
func (d draw) row(every int) int {
	if rows := d.events / every; d.index >= rows {
		return d.IntN(rows)
	}
	return d.index
}

func (d draw) noise() string { return fmt.Sprintf("%x", d.Uint64()) }

func keyedRow(id int, columns ...any) (string, any) {
	return fmt.Sprintf(`{"id":%d}`, id), append(object{"id", id}, columns...)
}

func maker(d draw) (string, any) {
	return keyedRow(d.row(perMaker), "country", fmt.Sprint("c", d.IntN(30)))
}

func article(d draw) (string, any) {
	return keyedRow(d.row(perArticle), "maker", d.IntN(d.events/perMaker), "title", d.noise())
}

func buyer(d draw) (string, any) {
	id := d.row(perBuyer)
	return keyedRow(id, "region", fmt.Sprint("r", d.IntN(20)), "email", d.about("buyer", id).noise())
}

func purchase(d draw) (string, any) {
	id := d.row(1)
	fixed := d.about("purchase", id)
	status := []string{"new", "paid", "packed", "sent", "cancelled"}[d.IntN(5)]
	return keyedRow(id, "buyer", fixed.IntN(d.events/perBuyer), "article", fixed.IntN(d.events/perArticle),
		"status", status, "cents", d.IntN(10_000), "note", fixed.noise())
}

func visit(d draw) (string, any) {
	visitor := uuid("visitor", d.row(1))
	return visitor, object{"visitor", visitor, "page", fmt.Sprint("/page/", d.skewed(1000))}
}

// message repeats a recent one in a tenth of the records.
func message(d draw) (string, any) {
	n := d.index
	if d.percent(10) {
		n -= d.IntN(100)
	}
	id := uuid("message", n)
	return id, object{"id", id, "cents", d.about("message", n).IntN(10_000)}
}
