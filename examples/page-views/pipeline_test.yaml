# weir test examples/page-views
tests:
  # The pipeline has emit: on_checkpoint, and a test takes a checkpoint after each step.
  - name: emits one row for each changed page and checkpoint
    steps:
      - send:
          views:
            - value: {user: ann, page: /a, status: 200, latency_ms: 12.5}
            - value: {user: bob, page: /a, status: 200, latency_ms: 30}
            - value: {user: cid, page: /b, status: 200, latency_ms: 7}
      - expect:
          counts:
            - {key: /a, value: {views: 2, users: 2, slowest_ms: 30}}
            - {key: /b, value: {views: 1, users: 1, slowest_ms: 7}}
      - send:
          views:
            - value: {user: ann, page: /a, status: 200, latency_ms: 99}
      - expect:
          counts:
            - {key: /a, value: {views: 3, users: 2, slowest_ms: 99}}

  - name: ignores errors and anonymous views
    inputs:
      views:
        - value: {user: ann, page: /a, status: 500, latency_ms: 3}
        - value: {user: "", page: /a, status: 200, latency_ms: 3}
    expect: {}
