-- One row for each item of a confirmed order.
CREATE TABLE results (
  order_id STRING, country STRING, mail_domain STRING, family STRING, product STRING, amount DECIMAL(23,2),
  order_day STRING
) WITH ($APPEND);

INSERT INTO results
SELECT o.order_id, LOWER(o.shipping.country), SPLIT_INDEX(o.email, '@', 1), SUBSTRING(i.sku FROM 5 FOR 1),
  CONCAT(i.sku, ': ', UPPER(i.name)), i.quantity * i.price, DATE_FORMAT(o.order_time, 'yyyy-MM-dd')
FROM orders AS o CROSS JOIN UNNEST(o.items) AS i (sku, name, quantity, price)
WHERE o.status = 'CONFIRMED';
