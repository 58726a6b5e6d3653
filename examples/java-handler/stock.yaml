# Keeps the stock of each item with Handler.java. README.md has the commands.
version: 1
job: stock

checkpoint:
  store: file://${WEIR_DATA:/var/lib/weir}/checkpoints

state:
  dir: ${WEIR_DATA:/var/lib/weir}/state

sources:
  moves:
    topic: stock-moves
    format: json
    on_error: dead_letter
    dead_letter: stock-moves-dead

operators:
  stock:
    from: moves
    key: item
    call: {url: "http://127.0.0.1:${SERVICE_PORT:8080}/stock"}

sinks:
  levels: {from: stock, topic: stock-levels}
