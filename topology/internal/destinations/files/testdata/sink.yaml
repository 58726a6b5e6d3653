# TestSQLReachesAllOfYAML adds this sink to config/testdata/reach/pipeline.yaml.
files: {from: rows, topic: to-files, files: {path: "file:///data", success: {after: 1h, name: _DONE}}}
