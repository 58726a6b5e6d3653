tests:
  - name: continues a visit for exactly 30 minutes
    inputs:
      clicks:
        - value: {user: ann, page: /docs, at: "2026-03-01T10:30:00Z"}
        - value: {user: ann, page: /, at: "2026-03-01T10:29:50Z"}
        - value: {user: ann, page: /prices, at: "2026-03-01T11:00:00Z"}
        - value: {user: ann, page: /, at: "2026-03-01T11:30:01Z"}
    expect:
      visits:
        - {key: ann, value: {window_start: 1772360990000, window_end: 1772364600000, clicks: 3, pages: [/, /docs, /prices]}}
        - {key: ann, value: {window_start: 1772364601000, window_end: 1772366401000, clicks: 1, pages: [/]}}
