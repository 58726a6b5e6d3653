pipeline: stock.yaml
tests:
  - name: rejects a move below zero and a fraction, and counts the other moves
    inputs:
      moves:
        - value: {item: tea, change: 5}
        - value: {item: tea, change: -6}
        - value: {item: tea, change: 0.5}
        - value: {item: tea, change: -2}
    expect:
      levels:
        - {key: tea, value: {stock: 5}}
        - {key: tea, value: {stock: 3}}
      stock-moves-dead:
        - {key: tea, value: {item: tea, change: -6}}
        - {key: tea, value: {item: tea, change: 0.5}}
