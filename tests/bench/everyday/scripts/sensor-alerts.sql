-- The readings that pass a threshold.
CREATE TABLE results (
  device_id STRING, site STRING, reason STRING, fahrenheit DOUBLE, measured_at TIMESTAMP_LTZ(3)
) WITH ($APPEND);

INSERT INTO results
SELECT device_id, site, CASE WHEN temperature > 42 THEN 'overheated' ELSE 'low battery' END, temperature * 1.8 + 32,
  measured_at
FROM readings
WHERE temperature > 42 OR battery < 5;
