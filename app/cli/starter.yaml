# A pipeline for weir: it counts the views of each page.
#
#   weir validate FILE        checks it
#   weir playground FILE      runs it on an embedded broker, with generated records
#   weir plan FILE            shows how it is laid out
#   weir config FILE          shows every setting with its value and where it comes from
#   weir topics create FILE   creates its topics on your broker
#   weir run FILE             runs it there
#   weir produce FILE views   writes records from standard input to the source
#   weir tail FILE counts     prints the results
#
# The job makes its ledger and checkpoint topics by itself, where its user may. Any setting can be given by the
# environment instead (kafka.brokers: WEIR__KAFKA__BROKERS), and values may refer to variables: ${NAME} or ${NAME:default}.
# docs/reference/configuration.md describes every key.
version: 1

# Consumer group, transactional ids and the ledger topic carry this name. Do not change it while the job is to go on.
job: page-views

kafka:
  brokers: ["${KAFKA:localhost:9092}"]
  # tls: {ca: ca.pem}
  # sasl: {mechanism: SCRAM-SHA-512, username: weir, password_file: /run/secrets/kafka}

checkpoint:
  interval: 1s                  # results become visible to read_committed readers at each checkpoint
  store: kafka://page-views-weir-checkpoints    # or file:///PATH, s3://BUCKET/PREFIX
  guarantee: exactly_once       # or at_least_once

state:
  backend: pebble               # or fs, memory
  # dir: /var/lib/weir/state    # working files, which may be lost

sources:
  views:
    topic: page-views
    format: json                # or raw, string, int64
    fields: {page: string, user: string, status: int, latency_ms: float}
    start: earliest             # or latest, or a time such as 2026-01-31T00:00:00Z
    on_error: dead_letter       # or fail (the default), drop
    dead_letter: page-views-dead

operators:
  # Records for which the condition is false go no further. Every record has key, value, headers, timestamp, topic,
  # partition and offset; the members of JSON values are reached by name.
  valid:
    from: views
    filter: status == 200 && user != ""

  per_page:
    from: valid
    key: page
    aggregate:
      views: count()
      users: count_distinct(user)
      slowest_ms: max(latency_ms)

sinks:
  counts:
    from: per_page
    topic: page-view-counts
    format: json
    emit: on_checkpoint         # only the last row of each key and checkpoint; or every_update
