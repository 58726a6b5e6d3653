version: 1
job: shop
sources:
  orders: {topic: orders, format: json, time: {disorder: 1s}, on_late: drop}
operators:
  counted: {from: orders, key: '"all"', aggregate: {n: count()}, window: {size: 1m}}
sinks:
  results: {from: counted, topic: results, key: window_start, emit: on_checkpoint}
