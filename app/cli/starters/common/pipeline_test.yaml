# Start the service, then run these tests with weir test.
tests:
  - name: closes a total after a minute without an order
    steps:
      - send:
          orders:
            - value: {customer: ann, cents: 250}
            - value: {customer: ann, cents: 100}
      - advance: 59s
      - expect:
          totals:
            - {key: ann, value: {total: 250}}
            - {key: ann, value: {total: 350}}
      - advance: 2s
      - send:
          orders:
            - value: {customer: ann, cents: 5}
      - expect:
          totals:
            - {key: ann, value: {total: 350, closed: true}}
            - {key: ann, value: {total: 5}}

  - name: rejects a fraction of a cent
    inputs:
      orders:
        - value: {customer: ann, cents: 0.5}
    expect:
      orders-dead:
        - {key: ann, value: {customer: ann, cents: 0.5}}
