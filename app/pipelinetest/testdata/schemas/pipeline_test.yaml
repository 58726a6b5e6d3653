schemas:
  clicks: click.avsc
  mixed: [id.avsc, click.avsc]
  users: change.avsc
  ids: id.avsc
tests:
  - name: event time comes from the decoded value
    steps:
      - send:
          clicks:
            - {key: 7, value: {page: /a, at: "2027-01-01T00:00:10Z"}}
            - {key: 8, value: {page: /a, weight: 4, at: "2027-01-01T00:01:00Z"}}
            - {key: 8, value: {page: /b, weight: 1, at: "2027-01-01T00:01:01Z"}}
      - expect:
          minutes:
            - {key: /a, value: {window_start: 1798761600000, window_end: 1798761660000, n: 1}}
          weights:
            - {key: 7, value: {weight: 0.5}}
            - {key: 8, value: {weight: 0.25}}
            - {key: 8, value: {weight: 1}}
      - end
      - expect:
          minutes:
            - {key: /a, value: {window_start: 1798761660000, window_end: 1798761720000, n: 1}}
            - {key: /b, value: {window_start: 1798761660000, window_end: 1798761720000, n: 1}}

  - name: dead letters are decoded as far as possible
    inputs:
      clicks:
        - {key: 7, value_base64: AAAAAAH/}
        - {key_base64: /w==, value: {page: /a, at: 0}}
      notes:
        - {key: 9, value: {id: 5000000000}}
    expect:
      dead:
        - {key: 7, value_base64: AAAAAAH/}
        - {key_base64: /w==, value: {page: /a, weight: 2, at: "1970-01-01T00:00:00.000Z"}}
        - {key: 9, value: {id: 5000000000}}

  - name: the type field selects a message
    partitions: {carts_out: 4}
    inputs:
      carts:
        - {key: 1, value: {type: shop.Removed, item: tea}}
        - {key: -2, value: {type: Added, item: tea}}
        - {key: 1, value: null}
    expect:
      carts_out:
        - {key: 1, value: {item: tea, type: shop.Removed}, partition: 3, headers: {kind: shop.Removed}}
        - {key: -2, value: {item: tea, count: 0, type: shop.Added}}
        - {key: 1, value: null, partition: 3}

  - name: without the type field the first record that fits is taken
    inputs:
      mixed: &events
        - {key: a, value: {id: 1}}
        - {key: a, value: {type: shop.Click, page: /a, at: 0}}
      union: *events
    expect:
      mixed_out: &typed
        - {key: a, value: {id: 1, type: shop.Id}}
        - {key: a, value: {page: /a, weight: 2, at: "1970-01-01T00:00:00.000Z", type: shop.Click}}
      union_out: *typed

  - name: change events become rows
    inputs:
      users: &changes
        - {key: 1, value: {op: c, after: {id: 1, name: ann, since: 1798761600000}}}
        - {key: 2, value: {op: r, after: {id: 2, name: bob, since: 1798761601000}}}
        - {key: {id: 1}, value: {op: d, before: {id: 1, name: ann, since: 1798761600000}}, timestamp: +1s}
      rows: *changes
    expect:
      users_out: &rows
        - {key: 1, value: {id: 1, name: ann, since: 1798761600000}}
        - {key: 2, value: {id: 2, name: bob, since: 1798761601000}}
        - {key: 1, value: null}
      rows_out: *rows

  - name: a sink writes a registered version
    inputs: {notes: [{key: 9, value: {id: 5}}]}
    expect: {ids: [{key: 9, value: {id: 5}}]}
