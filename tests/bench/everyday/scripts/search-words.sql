-- How often each word was searched for.
CREATE TABLE results (
  word STRING, searches BIGINT,
  PRIMARY KEY (word) NOT ENFORCED
) WITH ($UPSERT);

INSERT INTO results
SELECT word, COUNT(*)
FROM clicks CROSS JOIN UNNEST(SPLIT(LOWER(properties['query']), ' ')) AS w (word)
WHERE event_type = 'search'
GROUP BY word;
