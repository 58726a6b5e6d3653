# Nexmark q13: bids with a label from a static table.
version: 1
job: nexmark-q13
checkpoint: {store: "file://${WEIR_DATA:/var/lib/weir}/checkpoints"}
state: {dir: "${WEIR_DATA:/var/lib/weir}/state"}

sources:
  bids:
    topic: nexmark-bids
    format: json
    fields: {auction: int, bidder: int, price: int, date_time: int}
  labels:
    topic: nexmark-labels
    format: json
    fields: {label: string}
    table: true

operators:
  labelled:
    from: bids
    key: auction % 10000
    join:
      with: labels
      select:
        auction: left.auction
        bidder: left.bidder
        price: left.price
        date_time: left.date_time
        label: right.label

sinks:
  results: {from: labelled, topic: nexmark-results}
