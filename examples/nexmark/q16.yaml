# Nexmark q16: bids, bidders and auctions per channel, day and price class.
version: 1
job: nexmark-q16
checkpoint: {store: "file://${WEIR_DATA:/var/lib/weir}/checkpoints"}
state: {dir: "${WEIR_DATA:/var/lib/weir}/state"}

sources:
  bids:
    topic: nexmark-bids
    format: json
    fields: {auction: int, bidder: int, price: int, channel: string, date_time: int}

operators:
  dated:
    from: bids
    map:
      auction: auction
      bidder: bidder
      price: price
      channel: channel
      date_time: date_time
      day: formatTime(date_time, "%F")
  statistics:
    from: dated
    key: "[channel, day]"
    emit: on_checkpoint
    aggregate:
      channel: first(channel)
      day: first(day)
      latest: max(date_time)
      bids: count()
      cheap_bids: count(price < 10000)
      middle_bids: count(price >= 10000 && price < 1000000)
      dear_bids: count(price >= 1000000)
      bidders: count_distinct(bidder)
      cheap_bidders: "count_distinct(price < 10000 ? bidder : nil)"
      middle_bidders: "count_distinct(price >= 10000 && price < 1000000 ? bidder : nil)"
      dear_bidders: "count_distinct(price >= 1000000 ? bidder : nil)"
      auctions: count_distinct(auction)
      cheap_auctions: "count_distinct(price < 10000 ? auction : nil)"
      middle_auctions: "count_distinct(price >= 10000 && price < 1000000 ? auction : nil)"
      dear_auctions: "count_distinct(price >= 1000000 ? auction : nil)"
  named:
    from: statistics
    set: {minute: 'formatTime(latest, "%H:%M")'}
    drop: [latest]

sinks:
  results: {from: named, topic: nexmark-results}
