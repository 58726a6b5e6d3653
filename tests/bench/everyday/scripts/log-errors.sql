-- Requests and errors for each minute and department, from lines of text.
CREATE TABLE results (
  window_start TIMESTAMP(3), department STRING, requests BIGINT, failures BIGINT, sent BIGINT
) WITH ($APPEND);

CREATE VIEW requests AS
SELECT logged_at, REGEXP_EXTRACT(line, '"[A-Z]+ (\S+) HTTP', 1) AS target,
  CAST(REGEXP_EXTRACT(line, '" (\d{3}) ', 1) AS INT) AS status,
  CAST(REGEXP_EXTRACT(line, '" \d{3} (\d+)', 1) AS BIGINT) AS sent
FROM access_log;

INSERT INTO results
SELECT window_start, SPLIT_INDEX(target, '/', 2), COUNT(*), SUM(CASE WHEN status >= 500 THEN 1 ELSE 0 END), SUM(sent)
FROM TABLE(TUMBLE(TABLE requests, DESCRIPTOR(logged_at), INTERVAL '1' MINUTE))
GROUP BY window_start, window_end, SPLIT_INDEX(target, '/', 2);
