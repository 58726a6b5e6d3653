-- The tables of the SQL examples in the compiler's comments.
SET 'pipeline.name' = 'example';

-- Streams.
CREATE TABLE orders (id BIGINT, shop BIGINT, price BIGINT, note STRING, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json');
CREATE TABLE refunds (order_id BIGINT, amount BIGINT)
  WITH ('connector' = 'kafka', 'topic' = 'refunds', 'format' = 'json');
CREATE TABLE scans (parcel BIGINT, shop BIGINT)
  WITH ('connector' = 'kafka', 'topic' = 'scans', 'key.fields' = 'parcel', 'key.format' = 'json', 'value.format' = 'json');

-- Tables.
CREATE TABLE shops (id BIGINT PRIMARY KEY, code BIGINT, city BIGINT, seats BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'shops', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE cities (id BIGINT PRIMARY KEY, country BIGINT)
  WITH ('connector' = 'kafka', 'topic' = 'cities', 'format' = 'debezium-json');

-- Outputs.
CREATE TABLE pairs (a BIGINT, b BIGINT)
  WITH ('connector' = 'kafka', 'topic' = 'pairs', 'format' = 'json');
CREATE TABLE report (k BIGINT PRIMARY KEY, n BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'report', 'key.format' = 'json', 'value.format' = 'json');
