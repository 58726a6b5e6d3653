# Lists the two most viewed pages of the last ten minutes, every five minutes.
#
#   weir dev examples/top-pages/pipeline.yaml --input views=examples/top-pages/views.jsonl
#   weir test examples/top-pages
version: 1
job: top-pages

checkpoint:
  store: file://${WEIR_DATA:/var/lib/weir}/checkpoints

state:
  dir: ${WEIR_DATA:/var/lib/weir}/state

sources:
  views:
    topic: page-views
    format: json
    fields: {page: string, at: string}
    time: {from: at, disorder: 5s}
    on_late: drop

operators:
  per_page:
    from: views
    key: page
    window: {size: 10m, every: 5m}
    aggregate: {views: count()}

  # The rows of one window all have the event time window_end - 1.
  best:
    from: per_page
    key: window_end
    window: {size: 5m}
    top: {n: 2, by: [views desc]}

  ranking:
    from: best
    map:
      until: window_end
      pages: 'map(top, ({"page": .page, "views": .views}))'

sinks:
  best: {from: ranking, topic: top-pages}
