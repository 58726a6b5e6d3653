-- Statistics of each device over five minutes, once a minute.
CREATE TABLE results (
  device_id STRING, window_end TIMESTAMP(3), samples BIGINT, mean DOUBLE, peak DOUBLE, humidity DOUBLE,
  battery INT
) WITH ($APPEND);

INSERT INTO results
SELECT device_id, window_end, COUNT(*), AVG(temperature), MAX(temperature), AVG(humidity), MIN(battery)
FROM TABLE(HOP(TABLE readings, DESCRIPTOR(measured_at), INTERVAL '1' MINUTE, INTERVAL '5' MINUTE))
GROUP BY device_id, window_start, window_end;
