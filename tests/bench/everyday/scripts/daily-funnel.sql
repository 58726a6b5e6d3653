-- The users at each step of a purchase, by day and experiment.
CREATE TABLE results (
  event_day STRING, experiment STRING, hits BIGINT, visitors BIGINT, shoppers BIGINT, buyers BIGINT,
  PRIMARY KEY (event_day, experiment) NOT ENFORCED
) WITH ($UPSERT);

INSERT INTO results
SELECT DATE_FORMAT(event_time, 'yyyy-MM-dd'), properties['experiment'], COUNT(*), COUNT(DISTINCT user_id),
  COUNT(DISTINCT user_id) FILTER (WHERE event_type = 'add_to_cart'),
  COUNT(DISTINCT CASE WHEN event_type = 'purchase' THEN user_id END)
FROM clicks
GROUP BY DATE_FORMAT(event_time, 'yyyy-MM-dd'), properties['experiment'];
