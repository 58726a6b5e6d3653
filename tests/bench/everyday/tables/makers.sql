CREATE TABLE makers (
  id BIGINT, country STRING,
  PRIMARY KEY (id) NOT ENFORCED
) WITH (
  'connector' = 'kafka', 'topic' = 'makers', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'debezium-json'
);
