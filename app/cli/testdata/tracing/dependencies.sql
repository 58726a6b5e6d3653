-- Counts how often each service calls another, by half hour.
SET 'pipeline.name' = 'dependencies';

CREATE TABLE spans (
  trace_id BYTES, span_id BYTES, links ARRAY<ROW<span_id BYTES, kind STRING>>, started TIMESTAMP_LTZ(3),
  tags ARRAY<ROW<name STRING, `text` STRING>>, origin ROW<service STRING>,
  WATERMARK FOR started AS started - INTERVAL '1' MINUTE
) WITH (
  'connector' = 'kafka', 'topic' = 'spans', 'weir.on_late' = 'fail',
  'format' = 'protobuf', 'protobuf.message-class-name' = 'tracing.Span', 'weir.schema.file' = 'span.proto');

CREATE VIEW remote AS
SELECT trace_id, span_id, started, origin.service AS service,
  (SELECT MIN(l.span_id) FROM UNNEST(links) AS l WHERE l.kind = 'CHILD_OF') AS parent_id
FROM spans
WHERE EXISTS (SELECT 1 FROM UNNEST(tags) AS t WHERE t.name = 'span.kind' AND t.`text` IN ('client', 'server'));

-- A trace ends after three minutes without a span.
CREATE VIEW traces AS
SELECT * FROM TABLE(SESSION(TABLE remote PARTITION BY trace_id, DESCRIPTOR(started), INTERVAL '3' MINUTE));

CREATE VIEW calls AS
SELECT c.window_time AS ended, p.service AS parent, c.service AS child
FROM traces AS c JOIN traces AS p
  ON c.trace_id = p.trace_id AND c.parent_id = p.span_id AND c.window_start = p.window_start AND c.window_end = p.window_end;

CREATE TABLE dependencies WITH ('connector' = 'kafka', 'topic' = 'dependencies', 'format' = 'json') AS
SELECT window_start, parent, child, COUNT(*) AS calls
FROM TUMBLE(calls, ended, INTERVAL '30' MINUTE)
GROUP BY window_start, window_end, parent, child;
