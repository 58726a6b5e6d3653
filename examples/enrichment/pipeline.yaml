# Adds the customer's name and discount to each order. Orders wait until the table is loaded.
#
#   weir dev examples/enrichment/pipeline.yaml --input orders=examples/enrichment/orders.jsonl --input customers=examples/enrichment/customers.tsv
#   weir test examples/enrichment
version: 1
job: enrichment

checkpoint:
  store: file://${WEIR_DATA:/var/lib/weir}/checkpoints

state:
  dir: ${WEIR_DATA:/var/lib/weir}/state

sources:
  orders:
    topic: orders
    format: json
    fields: {id: string, customer: string, total: decimal}
  customers:
    topic: customers
    format: json
    fields: {name: string, discount: decimal}
    table: true

operators:
  priced:
    from: orders
    key: customer
    join:
      with: customers
      type: left
      select:
        id: left.id
        name: right.name
        to_pay: round(left.total * (1 - (right.discount ?? 0)), 2)

sinks:
  priced: {from: priced, topic: priced-orders}
