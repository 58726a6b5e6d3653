-- The sales of each minute by country and channel, with subtotals.
CREATE TABLE results (
  window_start TIMESTAMP(3), country STRING, channel STRING, sales BIGINT, revenue DECIMAL(38,2),
  mean DECIMAL(38,6), coupons BIGINT
) WITH ($APPEND);

CREATE VIEW sales AS SELECT o.shipping.country AS country, channel, total, coupon, order_time FROM orders AS o;

INSERT INTO results
SELECT window_start, COALESCE(country, 'all'), COALESCE(channel, 'all'), COUNT(*), SUM(total), AVG(total), COUNT(coupon)
FROM TABLE(TUMBLE(TABLE sales, DESCRIPTOR(order_time), INTERVAL '1' MINUTE))
GROUP BY window_start, window_end, ROLLUP (country, channel);
