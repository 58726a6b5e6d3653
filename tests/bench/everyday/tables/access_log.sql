CREATE TABLE access_log (
  line STRING, logged_at TIMESTAMP_LTZ(3) METADATA FROM 'timestamp',
  WATERMARK FOR logged_at AS logged_at - INTERVAL '5' SECOND
) WITH (
  'connector' = 'kafka', 'topic' = 'access_log', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'raw'
);
