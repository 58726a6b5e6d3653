CREATE TABLE contracts (
  customer_id STRING, manager STRING, discount_percent INT, credit_limit DECIMAL(12,2), terms STRING,
  PRIMARY KEY (customer_id) NOT ENFORCED
) WITH (
  'connector' = 'kafka', 'topic' = 'contracts', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'debezium-json'
);
