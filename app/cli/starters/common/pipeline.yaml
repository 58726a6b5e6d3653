# Sends each customer's orders to the service, with that customer's state. Weir stores the state and
# the timers, and commits them together with the results.
#
#   weir test pipeline_test.yaml                          tests it; the service must be running
#   weir dev pipeline.yaml --input orders=orders.jsonl    tries it without Kafka
#   weir topics create pipeline.yaml                      creates its topics on your broker
#   weir run pipeline.yaml                                runs it there
version: 1
job: totals

kafka:
  brokers: ["${KAFKA:localhost:9092}"]

checkpoint:
  store: kafka://totals-weir-checkpoints    # or file:///PATH, s3://BUCKET/PREFIX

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
