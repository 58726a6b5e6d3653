# TestSQLReachesAllOfYAML adds this sink to config/testdata/reach/pipeline.yaml.
destination: {from: rows, topic: to-own, destination: {name: own}}
