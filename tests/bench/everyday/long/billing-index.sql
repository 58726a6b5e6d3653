-- A search index of invoices from five database tables, and the payouts to each supplier.
CREATE TABLE documents (
  invoice_id STRING, headline STRING, stage STRING, amount DECIMAL(12,2), due_month STRING, customer STRING,
  mail_domain STRING, supplier STRING, route STRING, commission DECIMAL(14,2),
  PRIMARY KEY (invoice_id) NOT ENFORCED
) WITH ($UPSERT);
CREATE TABLE payouts (
  supplier_id STRING, sales BIGINT, payable DECIMAL(38,2), withheld DECIMAL(38,2),
  PRIMARY KEY (supplier_id) NOT ENFORCED
) WITH ($UPSERT);

CREATE VIEW offers AS
SELECT p.sku, p.title, p.category, s.supplier_id, s.name AS supplier, s.country AS origin, s.commission_percent,
  s.standing
FROM products AS p
JOIN listings AS l ON p.sku = l.sku
JOIN suppliers AS s ON l.supplier_id = s.supplier_id;

CREATE VIEW billed AS
SELECT i.invoice_id, i.status, i.amount, i.due_date, c.name AS customer, c.email, c.country, o.title, o.category,
  o.supplier_id, o.supplier, o.origin, o.standing,
  CAST(i.amount * COALESCE(o.commission_percent, 0) * 0.01 AS DECIMAL(14,2)) AS commission
FROM invoices AS i
JOIN customers AS c ON i.customer_id = c.customer_id
LEFT JOIN offers AS o ON i.sku = o.sku
WHERE i.status <> 'VOID';

EXECUTE STATEMENT SET BEGIN
INSERT INTO documents
SELECT invoice_id, CONCAT_WS(' / ', UPPER(category), INITCAP(title), supplier),
  CASE WHEN status = 'PAID' THEN 'done' WHEN status = 'OVERDUE' AND amount > 300 THEN 'call' ELSE 'wait' END,
  amount, SUBSTRING(CAST(due_date AS STRING) FROM 1 FOR 7), customer, LOWER(SPLIT_INDEX(email, '@', 1)), supplier,
  CASE WHEN origin = country THEN 'domestic' ELSE COALESCE(origin, '??') || ' to ' || country END, commission
FROM billed;

INSERT INTO payouts
SELECT supplier_id, COUNT(*), SUM(CASE WHEN standing <> 'blocked' THEN amount - commission ELSE 0 END),
  SUM(CASE WHEN standing = 'blocked' THEN amount - commission ELSE 0 END)
FROM billed WHERE status = 'PAID' AND supplier_id IS NOT NULL GROUP BY supplier_id;
END;
