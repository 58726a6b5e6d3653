# Nexmark q10: every bid with its day and minute. The original writes files; this writes a topic.
version: 1
job: nexmark-q10
checkpoint: {store: "file://${WEIR_DATA:/var/lib/weir}/checkpoints"}
state: {dir: "${WEIR_DATA:/var/lib/weir}/state"}

sources:
  bids:
    topic: nexmark-bids
    format: json
    fields: {auction: int, bidder: int, price: int, date_time: int, extra: string}

operators:
  stamped:
    from: bids
    map:
      auction: auction
      bidder: bidder
      price: price
      date_time: date_time
      extra: extra
      day: formatTime(date_time, "%F")
      minute: formatTime(date_time, "%H:%M")

sinks:
  results: {from: stamped, topic: nexmark-results}
