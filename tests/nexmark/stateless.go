package nexmark

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"
)

// This file computes the expected results of the queries that look at one bid at a time.

// passThrough is q0: five fields of every bid.
func passThrough(e *Events, emit emitter) {
	for _, b := range e.Bids {
		emit(b.Auction, b.Bidder, b.Price, b.Time, b.Extra)
	}
}

// euros returns 0.908 times price, exactly.
func euros(price int64) json.Number {
	return json.Number(fmt.Sprintf("%d.%03d", price*908/1000, price*908%1000))
}

// currencyConversion is q1: the bids with their prices in euros.
func currencyConversion(e *Events, emit emitter) {
	for _, b := range e.Bids {
		emit(b.Auction, b.Bidder, euros(b.Price), b.Time, b.Extra)
	}
}

// selection is q2: the prices that were bid for every 123rd auction.
func selection(e *Events, emit emitter) {
	for _, b := range e.Bids {
		if b.Auction%123 == 0 {
			emit(b.Auction, b.Price)
		}
	}
}

func (b Bid) clock() time.Time { return time.UnixMilli(b.Time).UTC() }
func (b Bid) day() string      { return b.clock().Format(time.DateOnly) }
func (b Bid) minute() string   { return b.clock().Format("15:04") }

// bidLog is q10: every bid with its day and minute.
func bidLog(e *Events, emit emitter) {
	for _, b := range e.Bids {
		emit(b.Auction, b.Bidder, b.Price, b.Time, b.Extra, b.day(), b.minute())
	}
}

// calculation is q14: the bids whose converted price lies between 1 and 50 million, with the time
// of day and the number of letters c in Extra.
func calculation(e *Events, emit emitter) {
	for _, b := range e.Bids {
		if thousandths := b.Price * 908; thousandths <= 1_000_000_000 || thousandths >= 50_000_000_000 {
			continue
		}
		part := "other"
		switch hour := b.clock().Hour(); {
		case hour >= 8 && hour <= 18:
			part = "day"
		case hour <= 6 || hour >= 20:
			part = "night"
		}
		emit(b.Auction, b.Bidder, euros(b.Price), part, b.Time, b.Extra, strings.Count(b.Extra, "c"))
	}
}

// channelIDs is q21: the bids with the ID of their channel. Four channels have fixed IDs, and
// others may have one in the URL. Bids without an ID are left out.
func channelIDs(e *Events, emit emitter) {
	known := []string{"apple", "google", "facebook", "baidu"}
	for _, b := range e.Bids {
		_, query, _ := strings.Cut(b.URL, "?")
		parameters, _ := url.ParseQuery(query) // the generator writes valid ones
		if i := slices.Index(known, strings.ToLower(b.Channel)); i >= 0 {
			emit(b.Auction, b.Bidder, b.Price, b.Channel, i)
		} else if parameters.Has("channel_id") {
			emit(b.Auction, b.Bidder, b.Price, b.Channel, parameters.Get("channel_id"))
		}
	}
}

// directories is q22: the bids with the first three directories of their URL.
func directories(e *Events, emit emitter) {
	for _, b := range e.Bids {
		parts := strings.Split(b.URL, "/") // "https:", "", the host, and then the directories
		emit(b.Auction, b.Bidder, b.Price, b.Channel, parts[3], parts[4], parts[5])
	}
}
