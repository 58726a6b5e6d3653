version: 1
job: visits
kafka: {brokers: ["127.0.0.1:9092"]}
checkpoint: {store: "file:///var/lib/weir/checkpoints"}
sources:
  clicks: {topic: clicks, format: json}
operators:
  visits: {from: clicks, key: user, process: visit}
sinks:
  visits: {from: visits, topic: visits}
