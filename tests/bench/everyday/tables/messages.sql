CREATE TABLE messages (
  id STRING, cents BIGINT, arrived AS PROCTIME()
) WITH (
  'connector' = 'kafka', 'topic' = 'messages', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'json'
);
