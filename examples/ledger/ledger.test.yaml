pipeline: ledger.yaml
tests:
  - name: books postings in the order of their times and declines an overdraft
    inputs:
      postings:
        - value: {id: p2, account: a, cents: -400, at: "2026-03-01T10:00:02Z"}
        - value: {id: p1, account: a, cents: 1000, at: "2026-03-01T10:00:00Z"}
        - value: {id: p3, account: a, cents: -700, at: "2026-03-01T10:00:03Z"}
        - value: {id: p4, account: a, cents: -600, at: "2026-03-01T10:00:04Z"}
    expect:
      entries:
        - {key: a, value: {posting: p1, balance: 1000}}
        - {key: a, value: {posting: p2, balance: 600}}
        - {key: a, value: {posting: p4, balance: 0}}
      declined:
        - {key: a, value: {posting: p3, balance: 600}}

  - name: reports an account 30 days after its last posting
    inputs:
      postings:
        - value: {id: p1, account: a, cents: 9007199254740993, at: "2026-03-01T10:00:00Z"}
        - value: {id: p2, account: a, cents: 2, at: "2026-03-20T10:00:00Z"}
    expect:
      entries:
        - {key: a, value: {posting: p1, balance: 9007199254740993}}
        - {key: a, value: {posting: p2, balance: 9007199254740995}}
      dormant:
        - {key: a, value: {balance: 9007199254740995}, timestamp: "2026-04-19T10:00:00Z"}

  - name: rejects a fraction of a cent
    inputs:
      postings:
        - value: {id: p1, account: a, cents: 0.5, at: "2026-03-01T10:00:00Z"}
    expect:
      postings-dead:
        - {key: a, value: {id: p1, account: a, cents: 0.5, at: "2026-03-01T10:00:00Z"}}
