-- Drops the messages that were seen in the last five minutes.
SET 'table.exec.state.ttl' = '5 min';

CREATE TABLE results (id STRING, cents BIGINT) WITH ($APPEND);

INSERT INTO results
SELECT id, cents
FROM (SELECT id, cents, ROW_NUMBER() OVER (PARTITION BY id ORDER BY arrived) AS place FROM messages)
WHERE place = 1;
