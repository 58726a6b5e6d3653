# Counts the subscriptions of each plan in a table that changes. A changed or deleted row is taken back.
#
#   weir dev examples/plan-counts/pipeline.yaml --input subscriptions=examples/plan-counts/subscriptions.tsv
#   weir test examples/plan-counts
version: 1
job: plan-counts

checkpoint:
  store: file://${WEIR_DATA:/var/lib/weir}/checkpoints

state:
  dir: ${WEIR_DATA:/var/lib/weir}/state

sources:
  subscriptions:
    topic: subscriptions
    format: json
    fields: {plan: string, fee: decimal}
    table: true

operators:
  per_plan:
    from: subscriptions
    key: plan
    aggregate: {subscriptions: count(), fees: sum(fee)}

sinks:
  plans: {from: per_plan, topic: plan-counts}
