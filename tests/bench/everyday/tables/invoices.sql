CREATE TABLE invoices (
  invoice_id STRING, customer_id STRING, sku STRING, status STRING, amount DECIMAL(12,2), due_date DATE,
  updated_at TIMESTAMP(3),
  PRIMARY KEY (invoice_id) NOT ENFORCED
) WITH (
  'connector' = 'kafka', 'topic' = 'invoices', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'debezium-json'
);
