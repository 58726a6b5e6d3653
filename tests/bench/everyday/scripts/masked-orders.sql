-- Orders without personal data, and with their nested values.
CREATE TABLE results (
  order_id STRING, buyer STRING, email STRING, destination ROW<zip STRING, country STRING>,
  items ARRAY<ROW<sku STRING, name STRING, quantity INT, price DECIMAL(12,2)>>, total DECIMAL(12,2),
  order_time TIMESTAMP(3)
) WITH ($APPEND);

INSERT INTO results
SELECT order_id, SHA256(customer_id), REGEXP_REPLACE(email, '^[^@]+', '***'), ROW(area, country), items, total,
  order_time
FROM (SELECT *, RPAD(LEFT(o.shipping.zip, 2), 5, 'x') AS area, o.shipping.country AS country FROM orders AS o);
