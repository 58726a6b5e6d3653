version: 1
job: test
checkpoint: {store: "file:///unused"}
sources:
  customers: {topic: customers, format: json, table: true}
operators:
  gold: {from: customers, filter: tier == "gold"}
sinks:
  gold: {from: gold, topic: gold}
