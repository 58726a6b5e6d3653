-- The readings that differ widely from the one before.
CREATE TABLE results (
  device_id STRING, measured_at TIMESTAMP_LTZ(3), temperature DOUBLE, earlier DOUBLE
) WITH ($APPEND);

INSERT INTO results
SELECT * FROM (
  SELECT device_id, measured_at, temperature,
    LAG(temperature) OVER (PARTITION BY device_id ORDER BY measured_at) AS earlier
  FROM readings
)
WHERE ABS(temperature - earlier) > 15;
