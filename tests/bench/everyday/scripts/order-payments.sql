-- Each order with the payments of its first minute, if it has any.
CREATE TABLE results (
  order_id STRING, customer_id STRING, total DECIMAL(12,2), payment_id STRING, status STRING,
  order_time TIMESTAMP(3), pay_time TIMESTAMP(3)
) WITH ($APPEND);

INSERT INTO results
SELECT o.order_id, o.customer_id, o.total, p.payment_id, COALESCE(p.status, 'UNPAID'), o.order_time,
  CAST(p.pay_time AS TIMESTAMP(3))
FROM orders AS o LEFT JOIN payments AS p
  ON o.order_id = p.order_id AND p.pay_time BETWEEN o.order_time AND o.order_time + INTERVAL '1' MINUTE;
