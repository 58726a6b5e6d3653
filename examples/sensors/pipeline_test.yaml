# weir test examples/sensors
tests:
  - name: converts Fahrenheit and raises an alarm above 30 degrees Celsius
    inputs:
      indoor:
        - {key: kitchen, value: {celsius: 30}}
      outdoor:
        - {key: roof, value: {fahrenheit: 95}}
        - {key: roof, value: {fahrenheit: 50}}
    expect:
      alarms:
        - {key: roof, value: {celsius: 35, at: outdoor}}
      extremes:
        - {key: kitchen, value: {readings: 1, lowest: 30, highest: 30, mean: 30}}
        - {key: roof, value: {readings: 1, lowest: 35, highest: 35, mean: 35}}
        - {key: roof, value: {readings: 2, lowest: 10, highest: 35, mean: 22.5}}

  - name: sends broken readings to the dead-letter topic
    inputs:
      indoor:
        - {key: cellar, value: {celsius: broken}}
      outdoor:
        - {key: roof, value_text: not a reading}
    expect:
      no-readings:
        - {key: cellar, value: {celsius: broken}, headers: {weir.source: indoor}}
        - {key: roof, value_text: not a reading, headers: {weir.source: outdoor}}
