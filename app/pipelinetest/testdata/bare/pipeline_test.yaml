tests:
  - name: without a registry a payload has no schema ID
    inputs:
      bare: [value: {id: 1}, value_base64: BA==]
      framed: [value: {id: 3}, value_base64: AAAAAGMI]
    expect:
      out: [value: {id: 1}, value: {id: 2}, value: {id: 3}, value: {id: 4}]
