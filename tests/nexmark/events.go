// Package nexmark generates the events of the Nexmark benchmark, an online auction, and computes the
// results of its queries in plain Go. The pipelines are in examples/nexmark. The package shares no
// code with Weir, so it can judge the output of any system.
package nexmark

import (
	"cmp"
	"encoding/json"
	"iter"
	"math/rand/v2"
	"slices"
	"strconv"
)

// The input topics, and the topic that every query writes.
const (
	PersonsTopic  = "nexmark-persons"
	AuctionsTopic = "nexmark-auctions"
	BidsTopic     = "nexmark-bids"
	// LabelsTopic is the side input of q13.
	LabelsTopic  = "nexmark-labels"
	ResultsTopic = "nexmark-results"
)

// Person is a new user. All times are epoch milliseconds.
type Person struct {
	ID         int64  `json:"id"`
	Name       string `json:"name"`
	Email      string `json:"email"`
	CreditCard string `json:"credit_card"`
	City       string `json:"city"`
	State      string `json:"state"`
	Time       int64  `json:"date_time"`
	Extra      string `json:"extra"`
}

// Auction is a new auction.
type Auction struct {
	ID          int64  `json:"id"`
	Item        string `json:"item_name"`
	Description string `json:"description"`
	InitialBid  int64  `json:"initial_bid"`
	Reserve     int64  `json:"reserve"`
	Time        int64  `json:"date_time"`
	Expires     int64  `json:"expires"`
	Seller      int64  `json:"seller"`
	Category    int64  `json:"category"`
	Extra       string `json:"extra"`
}

// Bid is a bid in cents. The events that create its auction and its bidder may come shortly after
// the bid.
type Bid struct {
	Auction int64  `json:"auction"`
	Bidder  int64  `json:"bidder"`
	Price   int64  `json:"price"`
	Channel string `json:"channel"`
	URL     string `json:"url"`
	Time    int64  `json:"date_time"`
	Extra   string `json:"extra"`
}

// labels is the number of rows in LabelsTopic.
const labels = 10000

func labelOf(id int64) string { return "label-" + strconv.FormatInt(id, 10) }

// Events is a whole input. Each list is in the order of time.
type Events struct {
	Persons  []Person
	Auctions []Auction
	Bids     []Bid
	// Partitions is the number of partitions of each input topic.
	Partitions int
	// watermark is the watermark of every source at the end of the input. Windows that end later
	// stay open.
	watermark int64
	// disorder is the greatest delay of a record within its partition, in milliseconds.
	disorder int64
}

// Record is an event as Kafka holds it. Its key is an ID, and a bid has that of its auction.
type Record struct {
	Partition  int32
	Key, Value []byte
	Time       int64
}

// Records returns the records of an input topic in their order of arrival.
func (e *Events) Records(topic string) iter.Seq[Record] {
	switch topic {
	case PersonsTopic:
		return records(e, e.Persons, func(p Person) (int64, int64) { return p.ID, p.Time })
	case AuctionsTopic:
		return records(e, e.Auctions, func(a Auction) (int64, int64) { return a.ID, a.Time })
	case BidsTopic:
		return records(e, e.Bids, func(b Bid) (int64, int64) { return b.Auction, b.Time })
	}
	type label struct {
		ID    int64  `json:"id"`
		Label string `json:"label"`
	}
	rows := make([]label, labels)
	for id := range int64(labels) {
		rows[id] = label{id, labelOf(id)}
	}
	return records(e, rows, func(l label) (int64, int64) { return l.ID, start })
}

// records returns events as Kafka records in their order of arrival, which is their time plus the
// delay of their key. idAndTime returns the key and the event time of an event.
func records[T any](e *Events, events []T, idAndTime func(T) (int64, int64)) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		type arrival struct {
			time  int64
			index int
		}
		order := make([]arrival, len(events))
		for i, event := range events {
			id, at := idAndTime(event)
			order[i] = arrival{at + e.delayOf(id), i}
		}
		slices.SortFunc(order, func(a, b arrival) int { return cmp.Or(cmp.Compare(a.time, b.time), a.index-b.index) })
		for _, a := range order {
			event := events[a.index]
			id, at := idAndTime(event)
			value, _ := json.Marshal(event) // numbers and strings cannot fail
			if !yield(Record{Partition: e.partitionOf(id), Key: strconv.AppendInt(nil, id, 10), Value: value, Time: at}) {
				return
			}
		}
	}
}

// delayOf returns the delay of all records with one key. A key thus keeps its order, on which the
// results of q18 and q19 depend.
func (e *Events) delayOf(id int64) int64 {
	return int64(rand.NewPCG(uint64(id), uint64(id)).Uint64() % uint64(max(e.disorder, 1)))
}

// partitionOf returns the partition of a key. The hot auctions, which get half of all bids, have
// IDs that are multiples of hotEvery. A plain remainder could put them all into one partition, so
// id/hotEvery is added.
func (e *Events) partitionOf(id int64) int32 {
	return int32((id + id/hotEvery) % int64(e.Partitions)) //nolint:gosec // a partition number fits
}
