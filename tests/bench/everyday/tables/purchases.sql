CREATE TABLE purchases (
  id BIGINT, buyer BIGINT, article BIGINT, status STRING, cents BIGINT, note STRING,
  PRIMARY KEY (id) NOT ENFORCED
) WITH (
  'connector' = 'kafka', 'topic' = 'purchases', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'debezium-json'
);
