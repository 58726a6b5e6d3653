tests:
  - name: keeps large orders, with the default currency
    inputs:
      orders:
        - value: {id: 1, customer: ann, total: 120.50, placed: "2026-03-01T10:00:00Z"}
        - value: {id: 2, customer: bob, total: 19.90, placed: "2026-03-01T10:01:00Z"}
    expect:
      large:
        - key: 1
          value: {id: 1, customer: ann, total: 120.50, currency: EUR, placed: "2026-03-01T10:00:00.000Z"}
          timestamp: 2026-03-01T10:00:00Z
          headers: {currency: EUR}

  - name: sets a value aside that is not Avro
    inputs:
      orders:
        - value_text: '{"id": 1}'
    expect:
      orders-dead:
        - value: {id: 1}
