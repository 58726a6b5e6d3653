pipeline: velocity.yaml
tests:
  - name: declines a fourth payment until the first has left the window
    inputs:
      payments:
        - value: {id: p1, card: a, amount: 0.10, at: "2026-03-01T10:00:00Z"}
        - value: {id: p3, card: a, amount: 5, at: "2026-03-01T10:01:01Z"}
        - value: {id: p2, card: a, amount: 0.20, at: "2026-03-01T10:01:00Z"}
        - value: {id: p4, card: a, amount: 1, at: "2026-03-01T10:09:59Z"}
        - value: {id: p5, card: a, amount: 1, at: "2026-03-01T10:10:00Z"}
    expect:
      approved:
        - {key: a, value: {payment: p1, spent: 0.10}}
        - {key: a, value: {payment: p2, spent: 0.30}}
        - {key: a, value: {payment: p3, spent: 5.30}}
        - {key: a, value: {payment: p5, spent: 6.20}}
      declined:
        - {key: a, value: {payment: p4, reason: count}}

  - name: declines one cent too much
    inputs:
      payments:
        - value: {id: p1, card: a, amount: 999.99, at: "2026-03-01T10:00:00Z"}
        - value: {id: p2, card: a, amount: 0.02, at: "2026-03-01T10:01:00Z"}
        - value: {id: p3, card: a, amount: 0.01, at: "2026-03-01T10:02:00Z"}
    expect:
      approved:
        - {key: a, value: {payment: p1, spent: 999.99}}
        - {key: a, value: {payment: p3, spent: 1000}}
      declined:
        - {key: a, value: {payment: p2, reason: amount}}

  - name: rejects a negative amount
    inputs:
      payments:
        - value: {id: p1, card: a, amount: -5, at: "2026-03-01T10:00:00Z"}
    expect:
      payments-dead:
        - {key: a, value: {id: p1, card: a, amount: -5, at: "2026-03-01T10:00:00Z"}}
