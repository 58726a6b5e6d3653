-- How many customers have placed each number of orders.
CREATE TABLE results (
  placed BIGINT, buyers BIGINT, revenue DECIMAL(38,2), highest DECIMAL(38,2),
  PRIMARY KEY (placed) NOT ENFORCED
) WITH ($UPSERT);

INSERT INTO results
SELECT placed, COUNT(*), SUM(spent), MAX(spent)
FROM (
  SELECT customer_id, COUNT(*) AS placed, SUM(total) AS spent
  FROM orders WHERE status IN ('CONFIRMED', 'PENDING') GROUP BY customer_id
)
GROUP BY placed;
