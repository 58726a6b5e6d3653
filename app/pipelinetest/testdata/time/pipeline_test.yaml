tests:
  - name: event times of any year are not ahead
    inputs:
      fields:
        - {key: a, value: &old {at: 1950-01-01T00:00:00Z}}
        - {key: a, value: &new {at: 2900-01-01T00:00:00Z}}
        - {key: a, value: {at: 2900-01-01T00:00:59.999Z}}
        - {key: a, value: &last {at: 9000-01-01T00:00:00Z}}
    expect:
      by_field:
        - {key: a, value: *old, timestamp: -631152000000}
        - {key: a, value: *new, timestamp: 2900-01-01T01:00:00+01:00}
        - {key: a, value: *last}

  - name: timestamps of any year are not ahead
    inputs:
      stamps:
        - {key: a, value: 1, timestamp: 2001-01-01T00:00:00Z}
        - {key: a, value: 2, timestamp: +7d}
        - {key: b, value: 3}
    expect:
      by_stamp:
        - {key: b, value: 3, timestamp: 2001-01-08T00:00:00Z}
        - {key: a, value: 1, timestamp: +0s}
        - {key: a, value: 2}

  - name: a given timestamp tests the guard
    inputs:
      fields:
        - {key: a, value: *new, timestamp: 2026-01-01T00:00:00Z}
    expect:
      rejected:
        - {key: a, value: *new}

  - name: a manual clock tests the guard
    start: 2020-01-01T00:00:00Z
    clock: manual
    inputs:
      stamps:
        - {key: a, value: 1, timestamp: +1h}
        - {key: b, value: 2, timestamp: +1h1ms}
    expect:
      by_stamp: [{key: a, value: 1}]
      rejected: [{key: b, value: 2}]

  - name: only advance makes a partition idle, also across crashes
    partitions: {fields: 2}
    steps:
      - send:
          fields:
            - {key: a, value: {at: 0}, partition: 0}
            - {key: b, value: {at: 7200000}, partition: 0}
      - advance: 6s
      - send:
          fields:
            - {key: c, value: {at: 7200001}, partition: 0}
      - advance: 3999ms
      - expect: {}
      - advance: 1ms
      - expect:
          by_field: [{key: a, value: {at: 0}}]
      - end
      - expect:
          by_field: [{key: b, value: {at: 7200000}}, {key: c, value: {at: 7200001}}]

  - name: the clock releases records of a quiet topic
    steps:
      - send: {stamps: [{key: a, value: 1, timestamp: 1999-01-01T00:00:00Z}]}
      - advance: 10s
      - expect:
      - advance: 1ms
      - expect: {by_stamp: [{key: a, value: 1}]}

  - name: processing time follows the clock
    steps:
      - send: &one {untimed: [{key: a, value: 1}]}
      - advance: 59m
      - send: *one
      - advance: 61m
      - send: *one
      - expect:
          counts: [{key: a, value: {n: 1}}, {key: a, value: {n: 2}}, {key: a, value: {n: 1}}]
