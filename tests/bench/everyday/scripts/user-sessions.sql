-- The visits of each user, which end after 30 seconds without an event.
CREATE TABLE results (
  user_id STRING, window_start TIMESTAMP(3), window_end TIMESTAMP(3), hits BIGINT, purchases BIGINT,
  active_ms BIGINT
) WITH ($APPEND);

INSERT INTO results
SELECT user_id, window_start, window_end, COUNT(*), COUNT(*) FILTER (WHERE event_type = 'purchase'), SUM(duration_ms)
FROM TABLE(SESSION(TABLE clicks PARTITION BY user_id, DESCRIPTOR(event_time), INTERVAL '30' SECOND))
GROUP BY user_id, window_start, window_end;
