-- A copy of a database table, without the void invoices.
CREATE TABLE results (
  invoice_id STRING, customer_id STRING, sku STRING, status STRING, amount DECIMAL(12,2), due_date DATE,
  updated_at TIMESTAMP(3),
  PRIMARY KEY (invoice_id) NOT ENFORCED
) WITH ($UPSERT);

INSERT INTO results
SELECT * FROM invoices WHERE status <> 'VOID';
