# Nexmark q17: the bids and prices of each auction and day.
version: 1
job: nexmark-q17
checkpoint: {store: "file://${WEIR_DATA:/var/lib/weir}/checkpoints"}
state: {dir: "${WEIR_DATA:/var/lib/weir}/state"}

sources:
  bids:
    topic: nexmark-bids
    format: json
    fields: {auction: int, price: int, date_time: int}

operators:
  dated:
    from: bids
    map:
      auction: auction
      price: price
      day: formatTime(date_time, "%F")
  statistics:
    from: dated
    key: "[auction, day]"
    emit: on_checkpoint
    aggregate:
      auction: first(auction)
      day: first(day)
      bids: count()
      cheap_bids: count(price < 10000)
      middle_bids: count(price >= 10000 && price < 1000000)
      dear_bids: count(price >= 1000000)
      min_price: min(price)
      max_price: max(price)
      sum_price: sum(price)
  named: {from: statistics, set: {mean_price: int(sum_price / bids)}}

sinks:
  results: {from: named, topic: nexmark-results}
