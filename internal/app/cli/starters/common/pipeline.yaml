# Sends each customer's orders to the service, with that customer's state. Weir stores the state and
# the timers, and commits them together with the results.
#
#   weir test pipeline_test.yaml                          tests it; the service must be running
#   weir dev pipeline.yaml --input orders=orders.jsonl    tries it without Kafka
#   weir run pipeline.yaml                                runs it; the three topics must exist
version: 1
job: totals

kafka:
  brokers: ["${KAFKA:localhost:9092}"]

checkpoint:
  store: file://${WEIR_DATA:/var/lib/weir}/checkpoints    # or kafka://totals-weir-checkpoints

sources:
  orders:
    topic: orders
    format: json
    on_error: dead_letter
    dead_letter: orders-dead

operators:
  per_customer:
    from: orders
    key: customer
    call: {url: "http://127.0.0.1:${SERVICE_PORT:8080}/totals"}

sinks:
  totals: {from: per_customer, topic: totals}
