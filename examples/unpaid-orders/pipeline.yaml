# Reports each order that has no payment within 15 minutes.
#
#   weir dev examples/unpaid-orders/pipeline.yaml --input orders=examples/unpaid-orders/orders.jsonl --input payments=examples/unpaid-orders/payments.jsonl
#   weir test examples/unpaid-orders
version: 1
job: unpaid-orders

checkpoint:
  store: file://${WEIR_DATA:/var/lib/weir}/checkpoints

state:
  dir: ${WEIR_DATA:/var/lib/weir}/state

sources:
  orders:
    topic: orders
    format: json
    time: {from: at, disorder: 5s, follow: table}
    on_late: dead_letter
    late_topic: orders-late
  payments:
    topic: payments
    format: json
    # While no payment arrives, the join waits. An outage of their producer thus causes no false report.
    time: {from: at, disorder: 5s, follow: table}
    on_late: dead_letter
    late_topic: payments-late

operators:
  matched:
    from: orders
    key: id
    join: {with: payments, key: order, type: left, between: [0s, 15m]}
  unpaid: {from: matched, filter: right == nil}
  reminders: {from: unpaid, map: left}

sinks:
  reminders: {from: reminders, topic: unpaid-orders, format: json}
