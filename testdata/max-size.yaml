version: 1
job: small-events
sources:
  events: {topic: events}
operators:
  small: {from: events, max_size: 1024}
sinks:
  out: {from: small, topic: small-events}
