# Nexmark q14: high bids in euros, with the time of day and the number of letters c in their text.
version: 1
job: nexmark-q14
checkpoint: {store: "file://${WEIR_DATA:/var/lib/weir}/checkpoints"}
state: {dir: "${WEIR_DATA:/var/lib/weir}/state"}

sources:
  bids:
    topic: nexmark-bids
    format: json
    fields: {auction: int, bidder: int, price: decimal, date_time: int, extra: string}

operators:
  high: {from: bids, filter: price * 0.908 > 1000000 && price * 0.908 < 50000000}
  calculated:
    from: high
    map:
      auction: auction
      bidder: bidder
      price: price * 0.908
      time_of_day: >-
        let hour = int(date_time / 3600000) % 24;
        hour >= 8 && hour <= 18 ? "day" : hour <= 6 || hour >= 20 ? "night" : "other"
      date_time: date_time
      extra: extra
      letters_c: len(split(extra, "c")) - 1

sinks:
  results: {from: calculated, topic: nexmark-results}
