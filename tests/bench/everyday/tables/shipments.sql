CREATE TABLE shipments (
  shipment_id STRING, order_id STRING, tracking_code STRING, carrier STRING, service STRING, status STRING,
  warehouse STRING, sender_name STRING, sender_street STRING, sender_city STRING, sender_zip STRING,
  sender_country STRING, sender_phone STRING, recipient_name STRING, recipient_street STRING,
  recipient_city STRING, recipient_zip STRING, recipient_country STRING, recipient_phone STRING,
  weight_kg DECIMAL(8,2), length_cm INT, width_cm INT, height_cm INT, pieces INT, freight DECIMAL(12,2),
  surcharge DECIMAL(12,2), insured_value DECIMAL(12,2), fragile BOOLEAN, needs_signature BOOLEAN, attempts INT,
  latitude DOUBLE, longitude DOUBLE, note STRING, promised_date DATE, created_at TIMESTAMP(3),
  updated_at TIMESTAMP(3),
  WATERMARK FOR updated_at AS updated_at - INTERVAL '5' SECOND
) WITH (
  'connector' = 'kafka', 'topic' = 'shipments', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'json'
);
