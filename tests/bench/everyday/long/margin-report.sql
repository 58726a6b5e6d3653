-- Margins after discounts from five database tables, and the best warehouses of each category.
CREATE TABLE markets (
  country STRING, category STRING, sales BIGINT, net DECIMAL(38,2), margin DECIMAL(38,2), losses BIGINT,
  PRIMARY KEY (country, category) NOT ENFORCED
) WITH ($UPSERT);
CREATE TABLE leaders (
  category STRING, place BIGINT, warehouse STRING, margin DECIMAL(38,2),
  PRIMARY KEY (category, place) NOT ENFORCED
) WITH ($UPSERT);

CREATE VIEW buyers AS
SELECT c.customer_id, c.country,
  LEAST(25, COALESCE(k.discount_percent, 0) + CASE c.tier WHEN 'gold' THEN 8 WHEN 'silver' THEN 3 ELSE 0 END) AS rebate
FROM customers AS c LEFT JOIN contracts AS k ON c.customer_id = k.customer_id;

CREATE VIEW sales AS
SELECT b.country, p.category, l.warehouse, p.cost, CAST(i.amount * (100 - b.rebate) * 0.01 AS DECIMAL(14,2)) AS net
FROM invoices AS i
JOIN buyers AS b ON i.customer_id = b.customer_id
JOIN products AS p ON i.sku = p.sku
JOIN listings AS l ON i.sku = l.sku
WHERE i.status <> 'VOID' AND l.active;

CREATE VIEW warehouses AS
SELECT category, warehouse, SUM(net - cost) AS margin FROM sales GROUP BY category, warehouse;

EXECUTE STATEMENT SET BEGIN
INSERT INTO markets
SELECT country, category, COUNT(*), SUM(net), SUM(net - cost), COUNT(*) FILTER (WHERE net < cost)
FROM sales GROUP BY country, category;

INSERT INTO leaders
SELECT category, place, warehouse, margin
FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY category ORDER BY margin DESC, warehouse) AS place FROM warehouses)
WHERE place <= 5;
END;
