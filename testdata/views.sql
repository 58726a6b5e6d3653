SET 'pipeline.name' = 'views';
SET 'weir.order' = 'arrival';

CREATE TABLE orders (id STRING, n BIGINT, total DECIMAL(30, 2), placed TIMESTAMP(6), item ROW<name STRING>)
WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json');

CREATE MATERIALIZED VIEW latest (PRIMARY KEY (id)) WITH ('topic' = 'latest') AS SELECT * FROM orders;
CREATE INDEX ON latest (n);
