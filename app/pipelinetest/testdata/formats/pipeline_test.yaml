x-defaults: &defaults {b: 2.50, a: overridden}
tests:
  - name: numbers keep their digits
    inputs:
      json:
        - value: {a: 12345678901234567890.123456789012345678900, <<: *defaults, c: [1e999, "7", True, ~, 2026-01-01]}
        - {key: {b: 1, a: 2}, value: null}
    expect:
      json_text:
        - value: '{"a":12345678901234567890.123456789012345678900,"c":[1e999,"7",true,null,"2026-01-01"],"b":2.50}'
        - {key: '{"b":1,"a":2}', value: null}
      json-out:
        - value: {c: [10e998, "7", true, null, "2026-01-01"], b: 2.5, a: 12345678901234567890.1234567890123456789}
        - {key: {a: 2, b: 1}, value: null}

  - name: text, bytes and integers
    inputs:
      text:
        - {key: 007, value: 1.0, headers: [{h: one}, {h: two}, {empty: null}]}
        - {key: "", value: ""}
      raw:
        - {key_base64: /w==, value_base64: AAE=, headers_base64: {h: /w==}}
      ints:
        - value: -2
    expect:
      text_out:
        - {key_base64: MDA3, value_text: "1.0", headers: {h: two, empty: null}}
        - {key: "", value_base64: ""}
      raw_out:
        - {key_base64: /w==, value: "\0\x01", headers_base64: {h: /w==}}
      ints_out:
        - value_base64: //////////4=

  - name: results before a failure are committed
    inputs:
      json: [{value: 1}, {value_text: "{"}, {value: 3}]
    expect:
      json_out: [{value: 1}]
      json_text: [{value: 1}]
    fails: offset 1 of json-0
