# weir test examples/orders
tests:
  - name: adds up paid orders by customer and by article
    inputs:
      orders:
        - value:
            id: o-1
            customer: ann
            state: paid
            total: 25
            items: [{article: tea, quantity: 2, price: 5}, {article: cup, quantity: 1, price: 15}]
        - value: {id: o-2, customer: bob, state: cancelled, total: 5, items: [{article: tea, quantity: 1, price: 5}]}
        - value: {id: o-3, customer: ann, state: paid, total: 5, items: [{article: tea, quantity: 1, price: 5}]}
    expect:
      customers:
        - {key: ann, value: {orders: 1, spent: 25, first_order: o-1, last_order: o-1}}
        - {key: ann, value: {orders: 2, spent: 30, first_order: o-1, last_order: o-3}}
      articles:
        - {key: tea, value: {sold: 2, revenue: 10}}
        - {key: tea, value: {sold: 3, revenue: 15}}
        - {key: cup, value: {sold: 1, revenue: 15}}

  - name: stops at an order whose total is not a number
    inputs:
      orders:
        - value: {id: o-1, customer: ann, state: paid, total: free, items: []}
    fails: total
