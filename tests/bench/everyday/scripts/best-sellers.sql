-- The ten products with the most revenue in each five minutes.
CREATE TABLE results (
  window_end TIMESTAMP(3), place BIGINT, sku STRING, revenue DECIMAL(38,2)
) WITH ($APPEND);

CREATE VIEW sold AS
SELECT o.order_time, i.sku, i.quantity * i.price AS amount
FROM orders AS o CROSS JOIN UNNEST(o.items) AS i (sku, name, quantity, price);

INSERT INTO results
SELECT window_end, place, sku, revenue
FROM (
  SELECT *, ROW_NUMBER() OVER (PARTITION BY window_start, window_end ORDER BY revenue DESC, sku) AS place
  FROM (
    SELECT window_start, window_end, sku, SUM(amount) AS revenue
    FROM TABLE(TUMBLE(TABLE sold, DESCRIPTOR(order_time), INTERVAL '5' MINUTE))
    GROUP BY window_start, window_end, sku
  )
)
WHERE place <= 10;
