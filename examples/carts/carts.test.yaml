pipeline: carts.yaml
tests:
  - name: reports a cart 30 minutes after its last change, although the user returns later
    inputs:
      actions:
        - value: {user: ann, type: add, item: tea, at: "2026-03-01T10:00:00Z"}
        - value: {user: ann, type: add, item: cup, at: "2026-03-01T10:20:00Z"}
        - value: {user: ann, type: add, item: jam, at: "2026-03-01T11:00:00Z"}
        - value: {user: ann, type: checkout, at: "2026-03-01T11:05:00Z"}
    expect:
      abandoned:
        - {key: ann, value: {items: [tea, cup]}, timestamp: "2026-03-01T10:50:00Z"}

  - name: ignores a cart that was emptied, even if the removal arrives first
    inputs:
      actions:
        - value: {user: bob, type: remove, item: tea, at: "2026-03-01T10:00:30Z"}
        - value: {user: bob, type: add, item: tea, at: "2026-03-01T10:00:00Z"}
    expect: {}

  - name: rejects an unknown action
    inputs:
      actions:
        - value: {user: bob, type: like, item: tea, at: "2026-03-01T10:00:00Z"}
    expect:
      cart-actions-dead:
        - {key: bob, value: {user: bob, type: like, item: tea, at: "2026-03-01T10:00:00Z"}}
