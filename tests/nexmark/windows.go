package nexmark

import (
	"maps"
	"slices"
)

// This file computes the expected results of the queries that have windows of event time.

// Windows last ten seconds, and those of q5 begin every two.
const size, slide = 10_000, 2_000

// keyedWindow is a key and the start of its window.
type keyedWindow struct{ key, start int64 }

// tumble returns the tumbling window of a key that contains the given time.
func tumble(key, at int64) keyedWindow { return keyedWindow{key, at - at%size} }

// closed reports whether the final watermark has closed a window with the given end. Only such a
// window has a result.
func (e *Events) closed(end int64) bool { return end <= e.watermark }

// hotItems is q5: the auctions with the most bids in each hopping window.
func hotItems(e *Events, emit emitter) {
	counts := map[int64]map[int64]int{} // by the end of the window and the auction
	for _, b := range e.Bids {
		for end := b.Time - b.Time%slide + slide; end <= b.Time+size && e.closed(end); end += slide {
			if counts[end] == nil {
				counts[end] = map[int64]int{}
			}
			counts[end][b.Auction]++
		}
	}
	for end, auctions := range counts {
		most := slices.Max(slices.Collect(maps.Values(auctions)))
		for auction, bids := range auctions {
			if bids == most {
				emit(auction, bids, end)
			}
		}
	}
}

// highestBids is q7: the bids with the highest price in each tumbling window.
func highestBids(e *Events, emit emitter) {
	for w, bids := range groupBy(e.Bids, func(b Bid) keyedWindow { return tumble(0, b.Time) }) {
		highest := slices.MinFunc(bids, byRank).Price
		for _, b := range bids {
			if b.Price == highest && e.closed(w.start+size) {
				emit(b.Auction, b.Bidder, b.Price, b.Time, b.Extra)
			}
		}
	}
}

// newSellers is q8: the persons who open an auction in the window in which they register.
func newSellers(e *Events, emit emitter) {
	auctions := groupBy(e.Auctions, func(a Auction) keyedWindow { return tumble(a.Seller, a.Time) })
	for _, p := range e.Persons {
		if w := tumble(p.ID, p.Time); len(auctions[w]) > 0 && e.closed(w.start+size) {
			emit(p.ID, p.Name, w.start)
		}
	}
}

// sessions is q11: the number of bids in each session of a bidder. A session ends ten seconds after
// a bid, unless the bidder has made another one by then.
func sessions(e *Events, emit emitter) {
	for bidder, bids := range groupBy(e.Bids, func(b Bid) int64 { return b.Bidder }) {
		first := 0
		for i, b := range bids {
			if end := b.Time + size; (i+1 == len(bids) || bids[i+1].Time > end) && e.closed(end) {
				emit(bidder, i+1-first, bids[first].Time, end)
				first = i + 1
			}
		}
	}
}

// bidsPerWindow is q12: the number of bids of each bidder in each tumbling window.
func bidsPerWindow(e *Events, emit emitter) {
	for w, bids := range groupBy(e.Bids, func(b Bid) keyedWindow { return tumble(b.Bidder, b.Time) }) {
		if e.closed(w.start + size) {
			emit(w.key, len(bids), w.start, w.start+size)
		}
	}
}
