package nexmark

import (
	"fmt"
	"strings"
)

// Query is a Nexmark query with its expected result.
type Query struct {
	// Name is q0 to q23, and names the pipeline file.
	Name string
	// Inputs are the topics that the query reads.
	Inputs []string
	// Updates is true if only the last record of each key counts, and a tombstone deletes the key.
	Updates bool
	// columns are the fields of a result, separated by spaces.
	columns string
	// compute calls emit for each result row, with the values of columns.
	compute func(e *Events, emit emitter)
}

// InSQL returns q as the view of the same name in queries.sql computes it. Only Updates differs. In
// SQL, q3 joins two streams, so it appends its rows. q5 joins a stream with a table, so it updates
// them.
func (q Query) InSQL() Query {
	q.Updates = q.Updates && q.Name != "q3" || q.Name == "q5"
	return q
}

// emitter takes one result row, with the values in the order of the query's columns.
type emitter func(values ...any)

const (
	bidColumns      = "auction bidder price channel url date_time extra"
	auctionColumns  = "item_name description initial_bid reserve auction_time expires seller category auction_extra"
	distinctColumns = "bids cheap_bids middle_bids dear_bids bidders cheap_bidders middle_bidders dear_bidders " +
		"auctions cheap_auctions middle_auctions dear_auctions"
)

// values returns the values of bidColumns, followed by more.
func (b Bid) values(more ...any) []any {
	return append([]any{b.Auction, b.Bidder, b.Price, b.Channel, b.URL, b.Time, b.Extra}, more...)
}

// values returns the values of auctionColumns.
func (a Auction) values() []any {
	return []any{a.Item, a.Description, a.InitialBid, a.Reserve, a.Time, a.Expires, a.Seller, a.Category, a.Extra}
}

// Queries returns q0 to q23 in order.
func Queries() []Query {
	bids, withAuctions, people :=
		[]string{BidsTopic}, []string{BidsTopic, AuctionsTopic}, []string{PersonsTopic, AuctionsTopic}
	all := []Query{
		{Inputs: bids, columns: "auction bidder price date_time extra", compute: passThrough},
		{Inputs: bids, columns: "auction bidder price date_time extra", compute: currencyConversion},
		{Inputs: bids, columns: "auction price", compute: selection},
		{Inputs: people, columns: "name city state id", compute: localItems, Updates: true},
		{Inputs: withAuctions, columns: "category mean_price", compute: categoryPrices, Updates: true},
		{Inputs: bids, columns: "auction bids window_end", compute: hotItems},
		{Inputs: withAuctions, columns: "seller mean_price", compute: sellerPrices, Updates: true},
		{Inputs: bids, columns: "auction bidder price date_time extra", compute: highestBids},
		{Inputs: people, columns: "id name window_start", compute: newSellers},
		{Inputs: withAuctions, columns: bidColumns + " " + auctionColumns, compute: winningBids, Updates: true},
		{Inputs: bids, columns: "auction bidder price date_time extra day minute", compute: bidLog},
		{Inputs: bids, columns: "bidder bids window_start window_end", compute: sessions},
		{Inputs: bids, columns: "bidder bids window_start window_end", compute: bidsPerWindow},
		{Inputs: []string{BidsTopic, LabelsTopic}, columns: "auction bidder price date_time label", compute: sideInput},
		{Inputs: bids, columns: "auction bidder price time_of_day date_time extra letters_c", compute: calculation},
		{Inputs: bids, columns: "day " + distinctColumns, compute: dayStatistics, Updates: true},
		{Inputs: bids, columns: "channel day minute " + distinctColumns, compute: channelStatistics, Updates: true},
		{
			Inputs: bids, columns: "auction day bids cheap_bids middle_bids dear_bids min_price max_price mean_price " +
				"sum_price", compute: auctionStatistics, Updates: true,
		},
		{Inputs: bids, columns: bidColumns, compute: lastBids, Updates: true},
		{Inputs: bids, columns: bidColumns + " rank", compute: topBids, Updates: true},
		{Inputs: withAuctions, columns: bidColumns + " " + auctionColumns, compute: bidsWithAuctions},
		{Inputs: bids, columns: "auction bidder price channel channel_id", compute: channelIDs},
		{Inputs: bids, columns: "auction bidder price channel dir1 dir2 dir3", compute: directories},
		{
			Inputs: []string{BidsTopic, PersonsTopic, AuctionsTopic}, compute: bidsOfSellers,
			columns: "bidder price channel url extra person_id name email credit_card city state person_extra " + auctionColumns,
		},
	}
	for i := range all {
		all[i].Name = fmt.Sprint("q", i)
	}
	return all
}

// Expected computes the rows of the query.
func (q Query) Expected(e *Events) Rows {
	rows := Rows{}
	q.compute(e, func(values ...any) { rows[rowOf(values)]++ })
	return rows
}

// Columns returns the names of a result's fields.
func (q Query) Columns() []string { return strings.Fields(q.columns) }
