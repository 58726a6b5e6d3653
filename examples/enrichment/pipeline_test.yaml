tests:
  - name: uses the current row of the customer
    steps:
      - send:
          orders:
            - value: {id: o1, customer: c1, total: "100.00"}
          customers:
            - {key: c1, value: {name: Acme, discount: "0.10"}}
      - expect:
          priced:
            - {key: c1, value: {id: o1, name: Acme, to_pay: 90.00}}
      - send:
          customers:
            - {key: c1, value: null}
      - send:
          orders:
            - value: {id: o2, customer: c1, total: "100.00"}
      - expect:
          priced:
            - {key: c1, value: {id: o2, name: null, to_pay: 100.00}}
