# Nexmark q22: bids with the first three directories of their URL.
version: 1
job: nexmark-q22
checkpoint: {store: "file://${WEIR_DATA:/var/lib/weir}/checkpoints"}
state: {dir: "${WEIR_DATA:/var/lib/weir}/state"}

sources:
  bids:
    topic: nexmark-bids
    format: json
    fields: {auction: int, bidder: int, price: int, channel: string, url: string}

operators:
  located:
    from: bids
    map:
      auction: auction
      bidder: bidder
      price: price
      channel: channel
      dir1: split(url, "/")[3]
      dir2: split(url, "/")[4]
      dir3: split(url, "/")[5]

sinks:
  results: {from: located, topic: nexmark-results}
