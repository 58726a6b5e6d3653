-- The first copy of each event, with a TTL.
CREATE TABLE results (
  event_id STRING, user_id STRING, event_type STRING, url STRING, properties MAP<STRING, STRING>,
  event_time TIMESTAMP_LTZ(3)
) WITH ($APPEND);

SET 'table.exec.state.ttl' = '36 h';

INSERT INTO results
SELECT event_id, user_id, event_type, c.page.url, properties, event_time
FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY event_id ORDER BY PROCTIME()) AS rn FROM clicks) AS c
WHERE rn = 1;
