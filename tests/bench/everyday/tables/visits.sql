CREATE TABLE visits (
  visitor STRING, page STRING
) WITH (
  'connector' = 'kafka', 'topic' = 'visits', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'json'
);
