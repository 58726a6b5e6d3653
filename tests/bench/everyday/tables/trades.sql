CREATE TABLE trades (
  trade_id STRING, symbol STRING, account STRING, side STRING, price DECIMAL(12,4), quantity INT,
  trade_time TIMESTAMP(3),
  WATERMARK FOR trade_time AS trade_time - INTERVAL '5' SECOND
) WITH (
  'connector' = 'kafka', 'topic' = 'trades', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'avro-confluent', 'avro-confluent.url' = '$REGISTRY'
);
