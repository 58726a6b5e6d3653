CREATE TABLE buyers (
  id BIGINT, region STRING, email STRING,
  PRIMARY KEY (id) NOT ENFORCED
) WITH (
  'connector' = 'kafka', 'topic' = 'buyers', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'debezium-json'
);
