-- The customers who owe more than 500.
CREATE TABLE results (
  customer_id STRING, owed DECIMAL(38,2), oldest DATE, unpaid BIGINT,
  PRIMARY KEY (customer_id) NOT ENFORCED
) WITH ($UPSERT);

INSERT INTO results
SELECT customer_id, SUM(amount), MIN(due_date), COUNT(*)
FROM invoices
WHERE status IN ('OPEN', 'OVERDUE')
GROUP BY customer_id
HAVING SUM(amount) > 500;
