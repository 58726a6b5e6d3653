-- Queries that need release fd4853a.
SET 'table.exec.state.ttl' = '30 d';
SET 'weir.order' = 'time';

-- Records that are sorted by their Kafka timestamps.
CREATE TABLE last_payments (id INT PRIMARY KEY, g INT);
INSERT INTO last_payments SELECT id, g FROM payments;

CREATE TABLE arrivals (id INT, total BIGINT);
INSERT INTO arrivals SELECT id, SUM(v) OVER (PARTITION BY g ORDER BY pt) FROM orders;

-- Records with the same event time.
CREATE TABLE fine_orders (id INT, g INT, v INT, t TIMESTAMP(6), WATERMARK FOR t AS t - INTERVAL '65' MINUTE)
WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json');
CREATE TABLE openers (g INT PRIMARY KEY, id INT);
INSERT INTO openers SELECT g, id FROM fine_orders QUALIFY ROW_NUMBER() OVER (PARTITION BY g ORDER BY t) = 1;

CREATE TABLE running (id INT, v INT);
INSERT INTO running SELECT id, LAG(v) OVER (PARTITION BY g ORDER BY t) FROM fine_orders;

-- The parameters of a subquery.
CREATE TABLE cheaper (id INT PRIMARY KEY, ids BIGINT);
INSERT INTO cheaper SELECT id, (SELECT SUM(id) FROM payments p WHERE p.v <= o.v) FROM orders o;
