# pipeline.yaml after a change: per_page has a new name, and keeps its state.
version: 1
job: page-views

kafka:
  brokers: ["kafka:9092"]
  transaction_timeout: 1m

checkpoint:
  interval: 500ms
  store: ${CHECKPOINTS:file:///var/lib/weir/checkpoints} # one store for all instances

state:
  dir: /var/lib/weir/own/state

http:
  listen: 0.0.0.0:8470

parallelism: 1

cluster:
  listen: 0.0.0.0:8471
  dir: /var/lib/weir/own/raft
  peers: ["weir-0:8471", "weir-1:8471", "weir-2:8471"]
  plaintext: true # the network is private; anywhere else, set cluster.tls
  # All containers share one machine. With the defaults, a busy machine causes needless elections.
  heartbeat_timeout: 3s
  election_timeout: 3s
  lease_timeout: 3s
  member_timeout: 5s
  service_timeout: 5s

sources:
  views:
    topic: views
    format: json
    on_error: dead_letter
    dead_letter: poison

operators:
  valid:
    from: views
    filter: status == 200
  per_user:
    from: valid
    key: user
    call: {url: "http://${SERVICE:service-0:8080}/totals"}
  pages:
    previously: per_page
    from: valid
    key: page
    order: arrival # last(id) may be the latest view of any partition
    aggregate: {views: count(), time: sum(latency_ms), last: last(id)}

sinks:
  user_totals: {from: per_user, topic: users, format: json}
  page_totals: {from: pages, topic: pages, format: json}
  valid_views: {from: valid, topic: valid, format: json}
