CREATE TABLE products (
  sku STRING, title STRING, category STRING, cost DECIMAL(12,2),
  PRIMARY KEY (sku) NOT ENFORCED
) WITH (
  'connector' = 'kafka', 'topic' = 'products', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'debezium-json'
);
