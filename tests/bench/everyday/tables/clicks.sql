CREATE TABLE clicks (
  event_id STRING, user_id STRING, event_type STRING, page ROW<pathname STRING, url STRING, referrer STRING>,
  context ROW<ip STRING, user_agent STRING, geo ROW<country STRING, city STRING>>, properties MAP<STRING, STRING>,
  duration_ms INT, event_time TIMESTAMP_LTZ(3),
  WATERMARK FOR event_time AS event_time - INTERVAL '5' SECOND
) WITH (
  'connector' = 'kafka', 'topic' = 'clicks', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'json', 'json.timestamp-format.standard' = 'ISO-8601'
);
