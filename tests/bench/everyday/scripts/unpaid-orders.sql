-- The confirmed orders that have no approved payment.
CREATE TABLE results (
  order_id STRING, customer_id STRING, total DECIMAL(12,2),
  PRIMARY KEY (order_id) NOT ENFORCED
) WITH ($UPSERT);

INSERT INTO results
SELECT order_id, customer_id, total
FROM orders AS o
WHERE status = 'CONFIRMED'
  AND NOT EXISTS (SELECT 1 FROM payments AS p WHERE p.order_id = o.order_id AND p.status = 'APPROVED');
