CREATE TABLE rates (
  currency STRING, rate DECIMAL(12,6), rate_time TIMESTAMP(3),
  PRIMARY KEY (currency) NOT ENFORCED,
  WATERMARK FOR rate_time AS rate_time - INTERVAL '5' SECOND
) WITH (
  'connector' = 'upsert-kafka', 'topic' = 'rates', $SOURCE,
  'key.format' = 'raw', 'value.format' = 'json'
);
