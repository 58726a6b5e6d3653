CREATE TABLE payments (
  payment_id STRING, order_id STRING, card_id STRING, amount DECIMAL(12,2), currency STRING, status STRING,
  merchant ROW<id STRING, country STRING>, pay_time TIMESTAMP(3),
  WATERMARK FOR pay_time AS pay_time - INTERVAL '5' SECOND
) WITH (
  'connector' = 'kafka', 'topic' = 'payments', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'json'
);
