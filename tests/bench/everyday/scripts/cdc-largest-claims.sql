-- The five largest unpaid invoices for the goods of each country's suppliers.
CREATE TABLE results (
  country STRING, place BIGINT, invoice_id STRING, supplier STRING, amount DECIMAL(12,2),
  PRIMARY KEY (country, place) NOT ENFORCED
) WITH ($UPSERT);

INSERT INTO results
SELECT country, place, invoice_id, supplier, amount FROM (
  SELECT s.country, i.invoice_id, s.name AS supplier, i.amount,
    ROW_NUMBER() OVER (PARTITION BY s.country ORDER BY i.amount DESC, i.invoice_id) AS place
  FROM invoices AS i
  JOIN listings AS l ON i.sku = l.sku
  JOIN suppliers AS s ON l.supplier_id = s.supplier_id
  WHERE i.status IN ('OPEN', 'OVERDUE') AND l.active)
WHERE place <= 5;
