SET 'pipeline.name' = 'live-orders';
SET 'table.exec.state.ttl' = '0';

CREATE TABLE orders (customer STRING, cents INT)
WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json');

CREATE MATERIALIZED VIEW totals WITH ('topic' = 'totals') AS
SELECT customer, COUNT(*) AS orders, SUM(CAST(cents AS BIGINT)) AS cents FROM orders GROUP BY customer;
