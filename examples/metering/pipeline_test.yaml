tests:
  - name: bills a minute once the watermark has passed its end
    steps:
      - send:
          calls:
            - value: {id: c1, account: acme, at: "2026-03-01T10:00:05Z", price: "0.10"}
            - value: {id: c1, account: acme, at: "2026-03-01T10:00:05Z", price: "0.10"}
            - value: {id: c2, account: acme, at: "2026-03-01T10:01:09Z", price: "0.50"}
            - value: {id: c3, account: acme, at: "2026-03-01T10:00:59Z", price: "0.25"}
      - expect: {}
      - send:
          calls:
            - value: {id: c4, account: acme, at: "2026-03-01T10:01:10Z", price: "0.50"}
      - expect:
          usage:
            - {key: acme, value: {window_start: 1772359200000, window_end: 1772359260000, calls: 2, amount: 0.35}}
      - end
      - expect:
          usage:
            - {key: acme, value: {window_start: 1772359260000, window_end: 1772359320000, calls: 2, amount: 1.00}}

  - name: keeps a call that comes after its minute was billed
    inputs:
      calls:
        - value: {id: c1, account: acme, at: "2026-03-01T10:01:10Z", price: "0.10"}
        - value: {id: c2, account: acme, at: "2026-03-01T10:00:59Z", price: "0.25"}
    expect:
      usage:
        - {key: acme, value: {window_start: 1772359260000, window_end: 1772359320000, calls: 1, amount: 0.10}}
      api-calls-late:
        - {key: acme, value: {id: c2, account: acme, at: "2026-03-01T10:00:59Z", price: "0.25"}}
