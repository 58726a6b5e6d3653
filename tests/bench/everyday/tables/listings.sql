CREATE TABLE listings (
  sku STRING, supplier_id STRING, warehouse STRING, stock INT, active BOOLEAN,
  PRIMARY KEY (sku) NOT ENFORCED
) WITH (
  'connector' = 'kafka', 'topic' = 'listings', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'debezium-json'
);
