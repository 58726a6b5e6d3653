# Nexmark q9: the winning bid of each auction, with the auction.
version: 1
job: nexmark-q9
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
    fields: {item_name: string, description: string, initial_bid: int, reserve: int, date_time: int, expires: int, seller: int, category: int, extra: string}
    table: true
    time: {from: date_time, disorder: 4s, idle: never}

operators:
  matched:
    from: bids
    key: auction
    join:
      with: auctions
      at: as_of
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
  in_time: {from: matched, filter: date_time <= expires}
  ranked: {from: in_time, key: key, top: {n: 1, by: [price desc, date_time]}}
  winner: {from: ranked, map: "top[0]"}

sinks:
  results: {from: winner, topic: nexmark-results}
