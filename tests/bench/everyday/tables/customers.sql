CREATE TABLE customers (
  customer_id STRING, name STRING, email STRING, country STRING, tier STRING, updated_at TIMESTAMP(3),
  PRIMARY KEY (customer_id) NOT ENFORCED
) WITH (
  'connector' = 'kafka', 'topic' = 'customers', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'debezium-json'
);
