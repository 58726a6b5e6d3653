CREATE TABLE articles (
  id BIGINT, maker BIGINT, title STRING,
  PRIMARY KEY (id) NOT ENFORCED
) WITH (
  'connector' = 'kafka', 'topic' = 'articles', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'debezium-json'
);
