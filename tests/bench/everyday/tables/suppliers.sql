CREATE TABLE suppliers (
  supplier_id STRING, name STRING, country STRING, commission_percent INT, standing STRING,
  PRIMARY KEY (supplier_id) NOT ENFORCED
) WITH (
  'connector' = 'kafka', 'topic' = 'suppliers', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'debezium-json'
);
