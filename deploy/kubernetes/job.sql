-- The job for sidecar.yaml. It asks the service in its pod for the fee of each order, and the service
-- reads the totals at http://127.0.0.1:8470/api/v1/views/fees/CUSTOMER.
SET 'pipeline.name' = 'shop';
SET 'parallelism.default' = '1';  -- for each pod
SET 'table.exec.state.ttl' = '0';
SET 'weir.kafka.brokers' = 'kafka:9092';  -- CHANGE
SET 'weir.checkpoint.store' = 'kafka://shop-weir-checkpoints';

CREATE FUNCTION fee(amount BIGINT) RETURNS BIGINT WITH ('url' = 'http://127.0.0.1:8080/fee');

CREATE TABLE orders (customer STRING, amount BIGINT)
WITH ('connector' = 'kafka', 'topic' = 'shop-orders', 'format' = 'json');

CREATE MATERIALIZED VIEW fees WITH ('topic' = 'shop-fees') AS
SELECT customer, COUNT(*) AS orders, SUM(fee(amount)) AS total FROM orders GROUP BY customer;
