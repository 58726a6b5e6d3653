-- Cleaned clicks, and three reports on them.
CREATE TABLE conversions (event_id STRING, visitor STRING, campaign STRING, device STRING, area STRING) WITH ($APPEND);
CREATE TABLE traffic (
  window_start TIMESTAMP(3), channel STRING, device STRING, hits BIGINT, visitors BIGINT, attention_ms BIGINT
) WITH ($APPEND);
CREATE TABLE experiments (
  experiment STRING, area STRING, seen BIGINT, carted BIGINT, bought BIGINT,
  PRIMARY KEY (experiment, area) NOT ENFORCED
) WITH ($UPSERT);

CREATE VIEW parsed AS
SELECT event_id, user_id, event_type, duration_ms, event_time, LOWER(c.context.user_agent) AS agent,
  PARSE_URL(c.page.url, 'QUERY', 'utm_source') AS origin, PARSE_URL(c.page.url, 'QUERY', 'utm_campaign') AS campaign,
  SPLIT_INDEX(c.page.pathname, '/', 2) AS area, c.page.referrer AS referrer,
  COALESCE(properties['experiment'], 'none') AS experiment
FROM clicks AS c;

CREATE VIEW visits AS
SELECT *,
  TRIM(CASE
    WHEN agent LIKE '%ipad%' OR agent LIKE '%tablet%' THEN 'tablet'
    WHEN agent LIKE '%iphone%' OR agent LIKE '%android%' THEN 'phone'
    ELSE 'desktop'
  END) AS device,
  CASE
    WHEN origin = 'search' AND referrer IS NOT NULL THEN 'organic'
    WHEN origin IN ('mail', 'social') THEN origin
    ELSE 'direct'
  END AS channel
FROM parsed WHERE NOT REGEXP(agent, 'bot|spider|crawl');

EXECUTE STATEMENT SET BEGIN
INSERT INTO conversions
SELECT event_id, SUBSTRING(MD5(user_id), 1, 12), channel || ':' || campaign, device, area
FROM visits WHERE event_type = 'purchase';

INSERT INTO traffic
SELECT window_start, channel, device, COUNT(*), COUNT(DISTINCT user_id), SUM(CAST(LEAST(duration_ms, 20000) AS BIGINT))
FROM TABLE(TUMBLE(TABLE visits, DESCRIPTOR(event_time), INTERVAL '1' MINUTE))
GROUP BY window_start, window_end, channel, device;

INSERT INTO experiments
SELECT experiment, area, COUNT(*) FILTER (WHERE event_type = 'view'),
  COUNT(*) FILTER (WHERE event_type = 'add_to_cart'), COUNT(*) FILTER (WHERE event_type = 'purchase')
FROM visits GROUP BY experiment, area;
END;
