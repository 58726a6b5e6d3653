# TestSQLReachesAllOfYAML adds this sink to config/testdata/reach/pipeline.yaml.
deliver: {from: rows, topic: to-service, deliver: {url: "http://127.0.0.1:1/f"}}
