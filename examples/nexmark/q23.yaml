# Nexmark q23: each bid with its bidder, once for each auction in which that person sells. The
# original joins without a bound in time; this keeps all sides for a day.
version: 1
job: nexmark-q23
checkpoint: {store: "file://${WEIR_DATA:/var/lib/weir}/checkpoints"}
state: {dir: "${WEIR_DATA:/var/lib/weir}/state"}

sources:
  bids:
    topic: nexmark-bids
    format: json
    fields: {bidder: int, price: int, channel: string, url: string, date_time: int, extra: string}
    time: {from: date_time, disorder: 4s, idle: never}
    on_late: drop
  persons:
    topic: nexmark-persons
    format: json
    fields: {id: int, name: string, email: string, credit_card: string, city: string, state: string, date_time: int, extra: string}
    time: {from: date_time, disorder: 4s, idle: never}
    on_late: drop
  auctions:
    topic: nexmark-auctions
    format: json
    fields: {item_name: string, description: string, initial_bid: int, reserve: int, date_time: int, expires: int, seller: int, category: int, extra: string}
    time: {from: date_time, disorder: 4s, idle: never}
    on_late: drop

operators:
  offers:
    from: persons
    key: id
    join:
      with: auctions
      key: seller
      between: [-1d, 1d]
      select:
        person_id: left.id
        name: left.name
        email: left.email
        credit_card: left.credit_card
        city: left.city
        state: left.state
        person_extra: left.extra
        item_name: right.item_name
        description: right.description
        initial_bid: right.initial_bid
        reserve: right.reserve
        auction_time: right.date_time
        expires: right.expires
        seller: right.seller
        category: right.category
        auction_extra: right.extra
  expanded:
    from: bids
    key: bidder
    join:
      with: offers
      key: seller
      between: [-1d, 1d]
      select:
        bidder: left.bidder
        price: left.price
        channel: left.channel
        url: left.url
        extra: left.extra
        person_id: right.person_id
        name: right.name
        email: right.email
        credit_card: right.credit_card
        city: right.city
        state: right.state
        person_extra: right.person_extra
        item_name: right.item_name
        description: right.description
        initial_bid: right.initial_bid
        reserve: right.reserve
        auction_time: right.auction_time
        expires: right.expires
        seller: right.seller
        category: right.category
        auction_extra: right.auction_extra

sinks:
  results: {from: expanded, topic: nexmark-results}
