package nexmark

import (
	"cmp"
	"slices"
)

// This file computes the expected results of the queries that join two or more inputs.

// groupBy keeps the order of items within each group.
func groupBy[K comparable, T any](items []T, key func(T) K) map[K][]T {
	groups := map[K][]T{}
	for _, item := range items {
		groups[key(item)] = append(groups[key(item)], item)
	}
	return groups
}

func (e *Events) bidsByAuction() map[int64][]Bid {
	return groupBy(e.Bids, func(b Bid) int64 { return b.Auction })
}

// localItems is q3: the auctions of the first category whose seller lives in one of three states.
func localItems(e *Events, emit emitter) {
	persons := groupBy(e.Persons, func(p Person) int64 { return p.ID })
	for _, a := range e.Auctions {
		for _, p := range persons[a.Seller] {
			if a.Category == firstCategory && slices.Contains([]string{"OR", "ID", "CA"}, p.State) {
				emit(p.Name, p.City, p.State, a.ID)
			}
		}
	}
}

// sale is an auction with its winning bid.
type sale struct {
	auction Auction
	bid     Bid
}

// byRank orders the highest price first, and among equal prices the earliest bid.
func byRank(a, b Bid) int { return cmp.Or(cmp.Compare(b.Price, a.Price), cmp.Compare(a.Time, b.Time)) }

// sales returns the auctions that had a bid while they were open.
func (e *Events) sales() (all []sale) {
	bids := e.bidsByAuction()
	for _, a := range e.Auctions {
		valid := slices.DeleteFunc(bids[a.ID], func(b Bid) bool { return b.Time < a.Time || b.Time > a.Expires })
		if len(valid) > 0 {
			all = append(all, sale{a, slices.MinFunc(valid, byRank)})
		}
	}
	return all
}

// meanPrice rounds down, as SQL does for integers.
func meanPrice(sales []sale) (sum int64) {
	for _, s := range sales {
		sum += s.bid.Price
	}
	return sum / int64(len(sales))
}

// categoryPrices is q4: the mean winning price of each category.
func categoryPrices(e *Events, emit emitter) {
	for category, sales := range groupBy(e.sales(), func(s sale) int64 { return s.auction.Category }) {
		emit(category, meanPrice(sales))
	}
}

// sellerPrices is q6: the mean winning price of each seller's last ten sales.
func sellerPrices(e *Events, emit emitter) {
	for seller, sales := range groupBy(e.sales(), func(s sale) int64 { return s.auction.Seller }) {
		slices.SortFunc(sales, func(a, b sale) int {
			return cmp.Or(cmp.Compare(b.auction.Expires, a.auction.Expires), cmp.Compare(b.auction.ID, a.auction.ID))
		})
		emit(seller, meanPrice(sales[:min(len(sales), 10)]))
	}
}

// winningBids is q9: the winning bid of each auction, with the auction.
func winningBids(e *Events, emit emitter) {
	for _, s := range e.sales() {
		emit(s.bid.values(s.auction.values()...)...)
	}
}

// sideInput is q13: each bid with a label from a static table.
func sideInput(e *Events, emit emitter) {
	for _, b := range e.Bids {
		emit(b.Auction, b.Bidder, b.Price, b.Time, labelOf(b.Auction%labels))
	}
}

// bidsWithAuctions is q20: the bids in the first category, with their auctions.
func bidsWithAuctions(e *Events, emit emitter) {
	bids := e.bidsByAuction()
	for _, a := range e.Auctions {
		if a.Category != firstCategory {
			continue
		}
		for _, b := range bids[a.ID] {
			emit(b.values(a.values()...)...)
		}
	}
}

// bidsOfSellers is q23: each bid with its bidder, once for each auction in which that person sells.
func bidsOfSellers(e *Events, emit emitter) {
	persons := groupBy(e.Persons, func(p Person) int64 { return p.ID })
	auctions := groupBy(e.Auctions, func(a Auction) int64 { return a.Seller })
	for _, b := range e.Bids {
		for _, p := range persons[b.Bidder] {
			bid := []any{
				b.Bidder, b.Price, b.Channel, b.URL, b.Extra, p.ID, p.Name, p.Email, p.CreditCard, p.City, p.State, p.Extra,
			}
			for _, a := range auctions[p.ID] {
				emit(slices.Concat(bid, a.values())...)
			}
		}
	}
}
