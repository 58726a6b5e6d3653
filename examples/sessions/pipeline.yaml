# Groups the clicks of each user into visits, which end after 30 minutes without a click.
#
#   weir dev examples/sessions/pipeline.yaml --input clicks=examples/sessions/clicks.jsonl
#   weir test examples/sessions
version: 1
job: sessions

checkpoint:
  store: file://${WEIR_DATA:/var/lib/weir}/checkpoints

state:
  dir: ${WEIR_DATA:/var/lib/weir}/state

sources:
  clicks:
    topic: clicks
    format: json
    fields: {user: string, page: string, at: string}
    time: {from: at, disorder: 30s}
    on_late: drop

operators:
  visits:
    from: clicks
    key: user
    window: {gap: 30m}
    aggregate:
      clicks: count()
      pages: collect(page, 20)

sinks:
  visits: {from: visits, topic: visits}
