# Finds abandoned carts with the function in service.ts. README.md has the commands.
version: 1
job: carts

checkpoint:
  store: file://${WEIR_DATA:/var/lib/weir}/checkpoints

state:
  dir: ${WEIR_DATA:/var/lib/weir}/state

sources:
  actions:
    topic: cart-actions
    format: json
    time: {from: at, disorder: 1m}
    on_error: dead_letter
    dead_letter: cart-actions-dead

operators:
  carts:
    from: actions
    key: user
    call: {url: "http://127.0.0.1:${SERVICE_PORT:8080}/carts"}

sinks:
  abandoned: {from: carts, topic: abandoned-carts}
