# Nexmark q21: bids with the ID of their channel.
version: 1
job: nexmark-q21
checkpoint: {store: "file://${WEIR_DATA:/var/lib/weir}/checkpoints"}
state: {dir: "${WEIR_DATA:/var/lib/weir}/state"}

sources:
  bids:
    topic: nexmark-bids
    format: json
    fields: {auction: int, bidder: int, price: int, channel: string, url: string}

operators:
  identified:
    from: bids
    map:
      auction: auction
      bidder: bidder
      price: price
      channel: channel
      channel_id: >-
        let name = lower(channel);
        name == "apple" ? "0" : name == "google" ? "1" : name == "facebook" ? "2" :
        name == "baidu" ? "3" : regexExtract(url, "(&|^)channel_id=([^&]*)", 2)
  known: {from: identified, filter: channel_id != nil}

sinks:
  results: {from: known, topic: nexmark-results}
