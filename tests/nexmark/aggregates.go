package nexmark

import (
	"cmp"
	"slices"
)

// This file computes the expected results of the queries that group bids without windows.

// priceClasses returns all bids, and then the cheap, the middle and the dear ones.
func priceClasses(bids []Bid) (classes [4][]Bid) {
	classes[0] = bids
	for _, b := range bids {
		class := 2
		if b.Price < 10_000 {
			class = 1
		} else if b.Price >= 1_000_000 {
			class = 3
		}
		classes[class] = append(classes[class], b)
	}
	return classes
}

// distinctCounts returns the twelve values of distinctColumns: the number of bids in each of the
// four priceClasses, then that of distinct bidders, and then that of distinct auctions.
func distinctCounts(bids []Bid) []any {
	values := make([]any, 12)
	for i, class := range priceClasses(bids) {
		bidders, auctions := map[int64]bool{}, map[int64]bool{}
		for _, b := range class {
			bidders[b.Bidder], auctions[b.Auction] = true, true
		}
		values[i], values[4+i], values[8+i] = len(class), len(bidders), len(auctions)
	}
	return values
}

// dayStatistics is q15: the bids, bidders and auctions of each day and price class.
func dayStatistics(e *Events, emit emitter) {
	for day, bids := range groupBy(e.Bids, Bid.day) {
		emit(append([]any{day}, distinctCounts(bids)...)...)
	}
}

// channelStatistics is q16: the counts of q15 for each channel and day, with the minute of the last
// bid.
func channelStatistics(e *Events, emit emitter) {
	for key, bids := range groupBy(e.Bids, func(b Bid) [2]string { return [2]string{b.Channel, b.day()} }) {
		emit(append([]any{key[0], key[1], bids[len(bids)-1].minute()}, distinctCounts(bids)...)...)
	}
}

// auctionStatistics is q17: the bids of each auction and day by price class, with their lowest,
// highest, mean and total price. byRank puts the highest price first, so MaxFunc finds the lowest.
func auctionStatistics(e *Events, emit emitter) {
	for auction, all := range e.bidsByAuction() {
		for day, bids := range groupBy(all, Bid.day) {
			classes, sum := priceClasses(bids), int64(0)
			for _, b := range bids {
				sum += b.Price
			}
			emit(auction, day, len(bids), len(classes[1]), len(classes[2]), len(classes[3]),
				slices.MaxFunc(bids, byRank).Price, slices.MinFunc(bids, byRank).Price, sum/int64(len(bids)), sum)
		}
	}
}

// lastBids is q18: the last bid of each bidder for each auction.
func lastBids(e *Events, emit emitter) {
	for _, bids := range groupBy(e.Bids, func(b Bid) [2]int64 { return [2]int64{b.Bidder, b.Auction} }) {
		emit(bids[len(bids)-1].values()...)
	}
}

// topBids is q19: the ten highest bids of each auction, with their ranks.
func topBids(e *Events, emit emitter) {
	for _, bids := range e.bidsByAuction() {
		slices.SortStableFunc(bids, func(a, b Bid) int { return cmp.Compare(b.Price, a.Price) })
		for i, b := range bids[:min(len(bids), 10)] {
			emit(b.values(i + 1)...)
		}
	}
}
