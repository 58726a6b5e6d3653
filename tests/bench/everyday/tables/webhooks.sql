CREATE TABLE webhooks (
  id STRING, kind STRING, payload STRING, received_ms BIGINT
) WITH (
  'connector' = 'kafka', 'topic' = 'webhooks', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'json', 'json.ignore-parse-errors' = 'true'
);
