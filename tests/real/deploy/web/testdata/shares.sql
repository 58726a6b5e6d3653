SET 'pipeline.name' = 'shares';
SET 'weir.checkpoint.store' = 'file://${DIR}/checkpoints';
SET 'execution.checkpointing.interval' = '500 ms';
SET 'table.exec.state.ttl' = '0';

CREATE TABLE orders (
  customer STRING, shop STRING, total INT,
  ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '1' HOUR
) WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json', 'properties.bootstrap.servers' = '${KAFKA}',
  'scan.startup.mode' = 'earliest-offset', 'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'dead',
  'weir.on_late' = 'drop');

CREATE TABLE shares (customer STRING, share INT, PRIMARY KEY (customer) NOT ENFORCED) WITH (
  'connector' = 'upsert-kafka', 'topic' = 'shares', 'key.format' = 'json', 'value.format' = 'json');

CREATE TABLE revenue (shop STRING, window_end TIMESTAMP(3), revenue INT) WITH (
  'connector' = 'kafka', 'topic' = 'revenue', 'format' = 'json');

CREATE VIEW per_customer AS SELECT customer, SUM(100 / total) AS share FROM orders GROUP BY customer;

CREATE VIEW per_shop AS
SELECT shop, window_end, SUM(total) AS revenue
FROM TABLE(TUMBLE(TABLE orders, DESCRIPTOR(ts), INTERVAL '1' MINUTE))
GROUP BY shop, window_start, window_end;

INSERT INTO shares SELECT * FROM per_customer;
INSERT INTO revenue SELECT * FROM per_shop;
