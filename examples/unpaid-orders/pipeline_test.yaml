tests:
  - name: reports an order once no payment can come
    steps:
      - send:
          orders:
            - value: {id: o1, at: "2026-03-01T10:00:00Z"}
            - value: {id: o2, at: "2026-03-01T10:00:00Z"}
          payments:
            - value: {order: o1, at: "2026-03-01T10:15:00Z"}
      - expect: {}
      - send:
          orders:
            - value: {id: o3, at: "2026-03-01T10:15:06Z"}
          payments:
            - value: {order: o3, at: "2026-03-01T10:15:07Z"}
      - expect:
          reminders:
            - {key: o2, value: {id: o2, at: "2026-03-01T10:00:00Z"}}
