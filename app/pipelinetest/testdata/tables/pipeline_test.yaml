tests:
  - name: a row that leaves the filter is deleted
    partitions: {customers: 3}
    steps:
      - send:
          customers:
            - {key: a, value: {tier: gold}}
            - {key: b, value: {tier: basic}}
      - expect:
          gold: [{key: a, value: {tier: gold}}]
      - send:
          customers:
            - {key: a, value: {tier: gold}}
            - {key: a, value: {tier: basic}}
            - {key: b, value: null}
      - expect:
          gold: [{key: a, value: null}]
