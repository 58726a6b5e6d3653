tests:
  - name: counts the successful views of each page
    inputs:
      views:
        - value: {page: /a, user: ann, status: 200, latency_ms: 12.5}
        - value: {page: /a, user: bob, status: 500, latency_ms: 99}
        - value: {page: /a, user: ann, status: 200, latency_ms: 30}
    expect:
      counts:
        - {key: /a, value: {views: 2, users: 1, slowest_ms: 30}}

  - name: sends invalid JSON to the dead-letter topic
    inputs:
      views:
        - value_text: not JSON
    expect:
      page-views-dead:
        - value_text: not JSON
