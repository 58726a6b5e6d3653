CREATE TABLE readings (
  device_id STRING, site STRING, firmware STRING, temperature DOUBLE, humidity DOUBLE, battery INT,
  measured_ms BIGINT, measured_at AS TO_TIMESTAMP_LTZ(measured_ms, 3),
  WATERMARK FOR measured_at AS measured_at - INTERVAL '5' SECOND
) WITH (
  'connector' = 'kafka', 'topic' = 'readings', 'scan.startup.mode' = 'earliest-offset', $SOURCE,
  'format' = 'avro-confluent', 'avro-confluent.url' = '$REGISTRY'
);
