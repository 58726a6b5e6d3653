pipeline: visits.yaml
tests:
  - name: reports a visit a minute after its last click
    steps:
      - send: {clicks: [{value: {user: u1, page: /a}}]}
      - advance: 59s
      - send: {clicks: [{value: {user: u1, page: /b}}]}
      - advance: 59s
      - expect: {}
      - advance: 1s
      - expect: {visits: [{key: u1, value: [/a, /b]}]}
