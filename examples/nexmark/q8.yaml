# Nexmark q8: persons who open an auction in the ten-second window in which they register.
version: 1
job: nexmark-q8
checkpoint: {store: "file://${WEIR_DATA:/var/lib/weir}/checkpoints"}
state: {dir: "${WEIR_DATA:/var/lib/weir}/state"}

sources:
  persons:
    topic: nexmark-persons
    format: json
    fields: {id: int, name: string, date_time: int}
    time: {from: date_time, disorder: 4s, idle: never}
    on_late: drop
  auctions:
    topic: nexmark-auctions
    format: json
    fields: {seller: int, date_time: int}
    time: {from: date_time, disorder: 4s, idle: never}
    on_late: drop

operators:
  registered: {from: persons, key: id, window: {size: 10s}, aggregate: {name: first(name)}}
  selling: {from: auctions, key: seller, window: {size: 10s}, aggregate: {auctions: count()}}
  both:
    from: registered
    key: id
    join:
      with: selling
      key: seller
      between: [0s, 0s]
      select: {id: left.id, name: left.name, window_start: left.window_start}

sinks:
  results: {from: both, topic: nexmark-results}
