version: 1
job: test
checkpoint: {store: "file:///unused"}
kafka: {sasl: {mechanism: PLAIN, username: test, password_file: /missing/secret}}
sources:
  json: {topic: json, format: json}
  text: {topic: text, format: string}
  raw: {topic: raw}
  ints: {topic: ints, format: int64}
sinks:
  json_out: {from: json, topic: json-out}
  json_text: {from: json, topic: json-text, format: string}
  text_out: {from: text, topic: text-out}
  raw_out: {from: raw, topic: raw-out}
  ints_out: {from: ints, topic: ints-out}
