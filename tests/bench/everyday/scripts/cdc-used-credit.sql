-- The customers who owe more than half of their credit limit.
CREATE TABLE results (
  customer_id STRING, name STRING, manager STRING, unpaid BIGINT, owed DECIMAL(38,2), credit_limit DECIMAL(12,2),
  PRIMARY KEY (customer_id) NOT ENFORCED
) WITH ($UPSERT);

INSERT INTO results
SELECT o.customer_id, c.name, k.manager, o.unpaid, o.owed, k.credit_limit
FROM (
  SELECT customer_id, COUNT(*) AS unpaid, SUM(amount) AS owed FROM invoices
  WHERE status IN ('OPEN', 'OVERDUE') GROUP BY customer_id
) AS o
JOIN customers AS c ON o.customer_id = c.customer_id
JOIN contracts AS k ON o.customer_id = k.customer_id
WHERE 2 * o.owed > k.credit_limit AND c.tier <> 'gold';
