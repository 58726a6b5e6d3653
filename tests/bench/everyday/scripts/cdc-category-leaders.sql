-- The three customers who have paid the most in each category.
CREATE TABLE results (
  category STRING, place BIGINT, customer_id STRING, name STRING, paid DECIMAL(38,2),
  PRIMARY KEY (category, place) NOT ENFORCED
) WITH ($UPSERT);

INSERT INTO results
SELECT category, place, customer_id, name, paid FROM (
  SELECT *, ROW_NUMBER() OVER (PARTITION BY category ORDER BY paid DESC, customer_id) AS place FROM (
    SELECT p.category, c.customer_id, c.name, SUM(i.amount) AS paid
    FROM invoices AS i
    JOIN products AS p ON i.sku = p.sku
    JOIN customers AS c ON i.customer_id = c.customer_id
    WHERE i.status = 'PAID'
    GROUP BY p.category, c.customer_id, c.name))
WHERE place <= 3;
