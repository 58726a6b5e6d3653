version: 1
job: bare
checkpoint: {store: "file:///unused"}
sources:
  bare: {topic: bare, format: avro, schema: {file: ../schemas/id.avsc}}
  framed: {topic: framed, format: avro, schema: {file: ../schemas/id.avsc, framing: prefix}}
sinks:
  out: {from: [bare, framed], topic: out, format: avro, schema: {file: ../schemas/id.avsc}}
