-- The ordered and the paid amount of each currency and minute.
CREATE TABLE results (
  window_start TIMESTAMP(3), currency STRING, ordered DECIMAL(38,2), paid DECIMAL(38,2)
) WITH ($APPEND);

INSERT INTO results
SELECT o.window_start, o.currency, o.amount, p.amount
FROM (
  SELECT window_start, window_end, currency, SUM(total) AS amount
  FROM TABLE(TUMBLE(TABLE orders, DESCRIPTOR(order_time), INTERVAL '1' MINUTE))
  GROUP BY window_start, window_end, currency
) AS o JOIN (
  SELECT window_start, window_end, currency, SUM(amount) AS amount
  FROM TABLE(TUMBLE(TABLE payments, DESCRIPTOR(pay_time), INTERVAL '1' MINUTE))
  WHERE status = 'APPROVED'
  GROUP BY window_start, window_end, currency
) AS p ON o.window_start = p.window_start AND o.window_end = p.window_end AND o.currency = p.currency;
