# The pipeline of weir demo: running totals of page views, and sales by category in windows.
version: 1
job: {{.Job}}

kafka:
  brokers: [{{range $i, $b := .Brokers}}{{if $i}}, {{end}}"{{$b}}"{{end}}]

checkpoint:
  interval: 500ms
  store: file://{{.Dir}}/checkpoints

state:
  dir: {{.Dir}}/state

sources:
  views:
    topic: {{.Topics.Input}}
    format: json
    on_error: dead_letter
    dead_letter: {{.Topics.DeadLetters}}
  products:
    topic: {{.Sales.Products}}
    format: json
    table: true
  orders:
    topic: {{.Sales.Orders}}
    format: json
    # The last orders lie in the future, to close the windows.
    time: {from: at, disorder: {{.Disorder}}, idle: never, ahead: 2h}
    on_late: drop

operators:
  valid:
    from: views
    filter: status == 200
  per_user:
    from: valid
    key: user
    aggregate: {views: count(), time: sum(latency_ms), last: last(id)}
  per_page:
    from: valid
    key: page
    aggregate: {views: count(), time: sum(latency_ms), last: last(id)}
  categorized:
    from: orders
    key: product
    join: {with: products, select: {category: right.category, cents: left.cents}}
  per_category:
    from: categorized
    key: category
    window: {size: {{.WindowSize}}}
    aggregate: {orders: count(), cents: sum(cents)}

sinks:
  sales: {from: per_category, topic: {{.Sales.Sales}}, format: json}
  valid_views: {from: valid, topic: {{.Topics.Passed}}, format: json}
  user_totals: {from: per_user, topic: {{.Topics.ByUser}}, format: json}
  page_totals: {from: per_page, topic: {{.Topics.ByPage}}, format: json}

parallelism: 2
http: {listen: "127.0.0.1:0"}
