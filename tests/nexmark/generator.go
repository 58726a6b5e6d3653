package nexmark

import (
	"fmt"
	"math"
	"math/rand/v2"
)

// The proportions of the Nexmark model.
const (
	// Every round has one person, then auctionsPerRound auctions, and then bids.
	round, auctionsPerRound = 50, 3
	// firstID is the ID of the first person and of the first auction.
	firstID = 1000
	// One person and one auction are hot: a large share of the events refers to them. Their IDs
	// change after hotEvery new ones.
	hotEvery = 100
	// The other events refer to one of the latest activePersons or activeAuctions. They may also
	// refer to one that does not exist yet, at most lead IDs ahead.
	activePersons, activeAuctions, lead = 1000, 100, 10
	firstCategory, categories           = 10, 5
	// disorder is the watermark delay of the pipelines, in milliseconds.
	disorder = 4000
)

// start is the time of the first event, 2026-01-01 19:59:30 UTC. It is shortly before the hour at
// which q14 changes its result.
const start = 1_767_297_570_000

// Options describe an input. The same options give the same events.
type Options struct {
	Seed uint64
	// Events is the number of persons, auctions and bids together.
	Events int
	// Rate is the number of events per second of event time, at most 100,000.
	Rate int
	// Partitions is the number of partitions of each topic, at most 50.
	Partitions int
	// Disorder is the greatest delay of a record within its partition, in milliseconds of event
	// time. It is at most MaxDisorder, so no record is late. It does not change any result.
	Disorder int64
}

// MaxDisorder is the limit of Options.Disorder.
const MaxDisorder = disorder

type generator struct {
	Options
	events *Events
	random *rand.Rand
	// letters is a long random text, from which the method text cuts its results.
	letters string
	// urls has the URL of each channel that has had a bid.
	urls map[string]string
}

// Generate returns the events. Each partition ends with one more event, a minute after the others,
// that closes all earlier windows and matches nothing in a join.
func Generate(o Options) *Events {
	g := generator{
		Options: o, events: &Events{Partitions: o.Partitions}, random: rand.New(rand.NewPCG(o.Seed, 0x6e6578)),
		urls: map[string]string{},
	}
	letters := make([]byte, 1<<16)
	for i := range letters {
		letters[i] = 'a' + byte(g.random.IntN(26))
	}
	g.letters = string(letters)
	e := g.events
	e.disorder = o.Disorder
	for n := range o.Events {
		switch at := g.timeOf(n); {
		case n%round == 0:
			e.Persons = append(e.Persons, g.person(at))
		case n%round <= auctionsPerRound:
			e.Auctions = append(e.Auctions, g.auction(at))
		default:
			e.Bids = append(e.Bids, g.bid(n, at))
		}
	}
	g.close(g.timeOf(o.Events) + 60_000)
	return e
}

// timeOf returns the time of event number n, in epoch milliseconds.
func (g *generator) timeOf(n int) int64 { return start + int64(n)*1000/int64(g.Rate) }

// close adds the final events that advance the watermark of each partition to the given time, less
// the delay. They must match nothing in a join, so their IDs lie below firstID, in another range
// for each purpose.
func (g *generator) close(at int64) {
	e := g.events
	for p := range int64(g.Partitions) {
		e.Persons = append(e.Persons, Person{ID: p, Time: at})
		e.Auctions = append(e.Auctions, Auction{ID: 100 + p, Seller: 200, Time: at, Expires: at})
		e.Bids = append(e.Bids, Bid{
			Auction: 300 + p, Bidder: 400, Channel: "none", URL: "https://example.com/a/b/c/item.htm", Time: at,
		})
	}
	e.watermark = at - disorder
}

func (g *generator) person(at int64) Person {
	return Person{
		ID: firstID + int64(len(g.events.Persons)), Name: g.text(6) + " " + g.text(7),
		Email:      g.text(7) + "@" + g.text(5) + ".example",
		CreditCard: fmt.Sprintf("0000 %04d %04d %04d", g.random.IntN(1e4), g.random.IntN(1e4), g.random.IntN(1e4)),
		City:       g.oneOf("Phoenix", "Los Angeles", "Boise", "Portland", "Seattle", "Cheyenne"),
		State:      g.oneOf("AZ", "CA", "ID", "OR", "WA", "WY"),
		Time:       at, Extra: g.text(130),
	}
}

// auction returns a new auction. On average, it lasts until activeAuctions more have begun.
func (g *generator) auction(at int64) Auction {
	initial, horizon := g.price(), g.timeOf(activeAuctions*round/auctionsPerRound)-start
	return Auction{
		ID: firstID + int64(len(g.events.Auctions)), Item: g.text(12), Description: g.text(50), InitialBid: initial,
		Reserve: initial + g.price(),
		Time:    at, Expires: at + 1 + g.random.Int64N(2*horizon), Seller: g.id(len(g.events.Persons), activePersons, 0.75),
		Category: firstCategory + g.random.Int64N(categories), Extra: g.text(390),
	}
}

// bid returns the bid that is event number n. The last digits of its price come from n. The bids of
// one millisecond thus differ in price, and a ranking by price and time has one right result.
func (g *generator) bid(n int, at int64) Bid {
	perMillisecond := int64(g.Rate/1000 + 1)
	b := Bid{
		Auction: g.id(len(g.events.Auctions), activeAuctions, 0.5), Bidder: g.id(len(g.events.Persons), activePersons, 0.75),
		Price: g.price()/perMillisecond*perMillisecond + int64(n)%perMillisecond, Time: at, Extra: g.text(68),
	}
	b.Bidder++ // the hot bidder is not the hot seller, or q23 would have over a hundred results for each bid
	b.Channel, b.URL = g.channel()
	return b
}

// id chooses the ID of a person or an auction. existing is how many there are so far, and hot is
// the probability of choosing the hot one. Otherwise it chooses among the latest ones, whose number
// is active, and the next lead IDs.
func (g *generator) id(existing, active int, hot float64) int64 {
	if g.random.Float64() < hot {
		return firstID + int64((existing-1)/hotEvery*hotEvery)
	}
	active = min(active, existing)
	return firstID + int64(existing-active+g.random.IntN(active+lead))
}

// channel gives half of the bids to four channels. Most other channels have an ID in their URL.
func (g *generator) channel() (name, url string) {
	name, query := g.oneOf("Apple", "Google", "Facebook", "Baidu"), ""
	if g.random.IntN(2) == 0 {
		n := g.random.IntN(10000)
		name = fmt.Sprint("channel-", n)
		if n%10 != 0 {
			query = fmt.Sprint("&channel_id=", n*7919)
		}
	}
	if g.urls[name] == "" {
		g.urls[name] = fmt.Sprintf("https://example.com/%s/%s/%s/item.htm?query=1%s", g.text(5), g.text(5), g.text(5), query)
	}
	return name, g.urls[name]
}

// price is spread evenly over six orders of magnitude.
func (g *generator) price() int64 { return int64(100 * math.Pow(10, 6*g.random.Float64())) }

// text returns random letters. Their number differs from the argument by at most 20%.
func (g *generator) text(about int) string {
	n := about - about/5 + g.random.IntN(2*(about/5)+1)
	from := g.random.IntN(len(g.letters) - n)
	return g.letters[from : from+n]
}

func (g *generator) oneOf(choices ...string) string { return choices[g.random.IntN(len(choices))] }
