# Nexmark q2: the prices bid for a few auctions.
version: 1
job: nexmark-q2
checkpoint: {store: "file://${WEIR_DATA:/var/lib/weir}/checkpoints"}
state: {dir: "${WEIR_DATA:/var/lib/weir}/state"}

sources:
  bids:
    topic: nexmark-bids
    format: json
    fields: {auction: int, price: int}

operators:
  selected: {from: bids, filter: auction % 123 == 0}
  projected: {from: selected, map: {auction: auction, price: price}}

sinks:
  results: {from: projected, topic: nexmark-results}
