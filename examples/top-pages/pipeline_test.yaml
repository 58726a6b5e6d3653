tests:
  - name: ranks the pages of each window
    inputs:
      views:
        - value: {page: /a, at: "2026-03-01T10:00:00Z"}
        - value: {page: /b, at: "2026-03-01T10:01:00Z"}
        - value: {page: /c, at: "2026-03-01T10:02:00Z"}
        - value: {page: /c, at: "2026-03-01T10:03:00Z"}
    expect:
      best:
        - {key: "1772359500000", value: {until: 1772359500000, pages: [{page: /c, views: 2}, {page: /a, views: 1}]}}
        - {key: "1772359800000", value: {until: 1772359800000, pages: [{page: /c, views: 2}, {page: /a, views: 1}]}}
