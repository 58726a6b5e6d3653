package nexmark

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"
)

// passThrough is q0.
func passThrough(e *Events, emit emitter) {
	for _, b := range e.Bids {
		emit(b.Auction, b.Bidder, b.Price, b.Time, b.Extra)
	}
}

// euros returns 0.908 times price, exactly.
func euros(price int64) json.Number {
	return json.Number(fmt.Sprintf("%d.%03d", price*908/1000, price*908%1000))
}

// currencyConversion is q1.
func currencyConversion(e *Events, emit emitter) {
	for _, b := range e.Bids {
		emit(b.Auction, b.Bidder, euros(b.Price), b.Time, b.Extra)
	}
}

// selection is q2.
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

// bidLog is q10.
func bidLog(e *Events, emit emitter) {
	for _, b := range e.Bids {
		emit(b.Auction, b.Bidder, b.Price, b.Time, b.Extra, b.day(), b.minute())
	}
}

// calculation is q14.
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

// channelIDs is q21.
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

// directories is q22.
func directories(e *Events, emit emitter) {
	for _, b := range e.Bids {
		parts := strings.Split(b.URL, "/")
		emit(b.Auction, b.Bidder, b.Price, b.Channel, parts[3], parts[4], parts[5])
	}
}
