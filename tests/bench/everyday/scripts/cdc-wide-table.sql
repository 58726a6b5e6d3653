-- Each invoice with its customer and its product, as for a search index.
CREATE TABLE results (
  invoice_id STRING, status STRING, amount DECIMAL(12,2), due_date DATE, customer STRING, email STRING,
  tier STRING, title STRING, category STRING, margin DECIMAL(13,2),
  PRIMARY KEY (invoice_id) NOT ENFORCED
) WITH ($UPSERT);

INSERT INTO results
SELECT i.invoice_id, i.status, i.amount, i.due_date, c.name, c.email, c.tier, p.title, p.category, i.amount - p.cost
FROM invoices AS i
LEFT JOIN customers AS c ON i.customer_id = c.customer_id
LEFT JOIN products AS p ON i.sku = p.sku;
