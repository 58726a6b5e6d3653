tests:
  - name: takes back a changed and a deleted row
    steps:
      - send:
          subscriptions:
            - {key: s1, value: {plan: free, fee: "0.00"}}
      - send:
          subscriptions:
            - {key: s1, value: {plan: pro, fee: "15.00"}}
      - send:
          subscriptions:
            - {key: s1, value: null}
      - expect:
          plans:
            - {key: free, value: {subscriptions: 1, fees: 0}}
            - {key: free, value: null}
            - {key: pro, value: {subscriptions: 1, fees: 15}}
            - {key: pro, value: null}
