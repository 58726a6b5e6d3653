CREATE TABLE orders (
  order_id STRING, customer_id STRING, email STRING, status STRING, channel STRING, currency STRING,
  total DECIMAL(12,2), coupon STRING, shipping ROW<street STRING, city STRING, zip STRING, country STRING>,
  items ARRAY<ROW<sku STRING, name STRING, quantity INT, price DECIMAL(12,2)>>, order_time TIMESTAMP(3),
  WATERMARK FOR order_time AS order_time - INTERVAL '5' SECOND
) WITH (
  'connector' = 'kafka', 'topic' = 'orders', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'json'
);
