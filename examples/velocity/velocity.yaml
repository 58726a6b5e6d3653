# Approves or declines card payments with the function in service.py. README.md has the commands.
version: 1
job: velocity

checkpoint:
  store: file://${WEIR_DATA:/var/lib/weir}/checkpoints

state:
  dir: ${WEIR_DATA:/var/lib/weir}/state

sources:
  payments:
    topic: payments
    format: json
    time: {from: at, disorder: 2s}
    on_error: dead_letter
    dead_letter: payments-dead

operators:
  checks:
    from: payments
    key: card
    call: {url: "http://127.0.0.1:${SERVICE_PORT:8080}/velocity"}
    branches: [declined]

sinks:
  approved: {from: checks, topic: approved-payments}
  declined: {from: checks.declined, topic: declined-payments}
