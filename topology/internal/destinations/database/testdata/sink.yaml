# TestSQLReachesAllOfYAML adds these sinks to config/testdata/reach/pipeline.yaml.
postgres: {from: totals, topic: to-postgres, postgres: {url: "postgres://u@127.0.0.1:1/db", table: t, key: n}}
mysql: {from: totals, topic: to-mysql, mysql: {url: "mysql://u@127.0.0.1:1/db", table: t, key: n}}
