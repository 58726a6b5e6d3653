-- Demand from the lines of orders against the stock, and what to buy from each supplier.
CREATE TABLE shortages (
  sku STRING, label STRING, missing INT, urgency INT,
  PRIMARY KEY (sku) NOT ENFORCED
) WITH ($UPSERT);
CREATE TABLE purchases (
  supplier_id STRING, articles BIGINT, budget DECIMAL(38,2), urgency INT,
  PRIMARY KEY (supplier_id) NOT ENFORCED
) WITH ($UPSERT);

CREATE VIEW order_lines AS
SELECT o.status, o.channel, l.sku, l.quantity
FROM orders AS o CROSS JOIN UNNEST(o.items) AS l (sku, name, quantity, price)
WHERE o.status <> 'CANCELED';

CREATE VIEW demand AS
SELECT sku, SUM(CASE WHEN status = 'CONFIRMED' THEN quantity ELSE 0 END) AS firm,
  SUM(CASE WHEN status = 'PENDING' AND channel <> 'store' THEN quantity ELSE 0 END) AS likely
FROM order_lines GROUP BY sku;

CREATE VIEW gaps AS
SELECT d.sku, p.title, p.cost, l.warehouse, s.supplier_id, s.standing, d.firm + d.likely / 2 - l.stock AS missing,
  CASE WHEN d.firm > 3 * l.stock THEN 2 WHEN d.firm > l.stock THEN 1 ELSE 0 END
    + CASE WHEN s.country NOT IN ('US', 'CA', 'MX') THEN 1 ELSE 0 END AS urgency
FROM demand AS d
JOIN listings AS l ON d.sku = l.sku
JOIN products AS p ON d.sku = p.sku
JOIN suppliers AS s ON l.supplier_id = s.supplier_id
WHERE l.active AND d.firm + d.likely / 2 > l.stock;

EXECUTE STATEMENT SET BEGIN
INSERT INTO shortages
SELECT sku, CONCAT(LPAD(REPLACE(warehouse, 'WH-', ''), 3, '0'), ' ', UPPER(title)), missing, urgency FROM gaps;

INSERT INTO purchases
SELECT supplier_id, COUNT(*), SUM(missing * cost), MAX(urgency)
FROM gaps WHERE standing <> 'blocked' GROUP BY supplier_id;
END;
