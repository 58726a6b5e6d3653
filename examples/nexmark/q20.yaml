# Nexmark q20: the bids of category 10, with their auctions. The original joins without a bound in
# time; this keeps both sides for a day.
version: 1
job: nexmark-q20
checkpoint: {store: "file://${WEIR_DATA:/var/lib/weir}/checkpoints"}
state: {dir: "${WEIR_DATA:/var/lib/weir}/state"}

sources:
  bids:
    topic: nexmark-bids
    format: json
    fields: {auction: int, bidder: int, price: int, channel: string, url: string, date_time: int, extra: string}
    time: {from: date_time, disorder: 4s, idle: never}
    on_late: drop
  auctions:
    topic: nexmark-auctions
    format: json
    fields: {id: int, item_name: string, description: string, initial_bid: int, reserve: int, date_time: int, expires: int, seller: int, category: int, extra: string}
    time: {from: date_time, disorder: 4s, idle: never}
    on_late: drop

operators:
  wanted: {from: auctions, filter: category == 10}
  expanded:
    from: bids
    key: auction
    join:
      with: wanted
      key: id
      between: [-1d, 1d]
      select:
        auction: left.auction
        bidder: left.bidder
        price: left.price
        channel: left.channel
        url: left.url
        date_time: left.date_time
        extra: left.extra
        item_name: right.item_name
        description: right.description
        initial_bid: right.initial_bid
        reserve: right.reserve
        auction_time: right.date_time
        expires: right.expires
        seller: right.seller
        category: right.category
        auction_extra: right.extra

sinks:
  results: {from: expanded, topic: nexmark-results}
