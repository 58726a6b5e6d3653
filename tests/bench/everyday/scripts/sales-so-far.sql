-- The sales and the buyers since the start of the hour, once a minute.
CREATE TABLE results (
  window_end TIMESTAMP(3), channel STRING, revenue DECIMAL(38,2), buyers BIGINT
) WITH ($APPEND);

INSERT INTO results
SELECT window_end, channel, SUM(total), COUNT(DISTINCT customer_id)
FROM TABLE(CUMULATE(TABLE orders, DESCRIPTOR(order_time), INTERVAL '1' MINUTE, INTERVAL '1' HOUR))
WHERE status <> 'CANCELED'
GROUP BY window_start, window_end, channel;
