-- Flat events without those of robots, with the campaign and the browser.
CREATE TABLE results (
  event_id STRING, user_id STRING, event_type STRING, country STRING, campaign STRING, referrer STRING,
  browser STRING, experiment STRING, event_time TIMESTAMP_LTZ(3)
) WITH ($APPEND);

INSERT INTO results
SELECT event_id, user_id, event_type, c.context.geo.country, PARSE_URL(c.page.url, 'QUERY', 'utm_campaign'),
  COALESCE(PARSE_URL(c.page.referrer, 'HOST'), 'direct'),
  CASE WHEN c.context.user_agent LIKE '%Chrome/%' THEN 'Chrome'
    WHEN c.context.user_agent LIKE '%Firefox/%' THEN 'Firefox' ELSE 'Other' END,
  properties['experiment'], event_time
FROM clicks AS c
WHERE LOWER(c.context.user_agent) NOT LIKE '%bot%';
