# Keeps the balance of each account with the function in main.go. The stock binary cannot run it.
#
#   go run ./examples/ledger dev examples/ledger/ledger.yaml --input postings=examples/ledger/postings.jsonl
#   go run ./examples/ledger test examples/ledger/ledger.test.yaml
version: 1
job: ledger

checkpoint:
  store: file://${WEIR_DATA:/var/lib/weir}/checkpoints

state:
  dir: ${WEIR_DATA:/var/lib/weir}/state

sources:
  postings:
    topic: postings
    format: json
    time: {from: at, disorder: 5s}
    on_error: dead_letter
    dead_letter: postings-dead

operators:
  accounts:
    from: postings
    key: account
    process: ledger
    branches: [declined, dormant]

sinks:
  entries: {from: accounts, topic: entries}
  declined: {from: accounts.declined, topic: declined-postings}
  dormant: {from: accounts.dormant, topic: dormant-accounts}
