-- A job for weir: it counts the views of each page.
--
--   weir validate FILE         checks it
--   weir playground FILE       runs it on an embedded broker, with generated records
--   weir sql -f FILE EXPLAIN   shows its operators and their state
--   weir topics create FILE    creates its topics on your broker
--   weir run FILE              runs it there
--   weir produce FILE views    writes records from standard input to the table
--   weir tail FILE counts      prints the results
--
-- docs/sql/writing-a-job.md describes the language. Options may refer to variables: ${NAME} or ${NAME:default}.

-- The consumer group and the transactional IDs carry this name. Another name starts another job.
SET 'pipeline.name' = 'page-views';
SET 'weir.kafka.brokers' = '${KAFKA:localhost:9092}';
SET 'execution.checkpointing.interval' = '1 s';
SET 'table.exec.state.ttl' = '0';  -- keep every page forever
-- The job cannot continue without its checkpoints. They can also go to file:///PATH or s3://BUCKET/PREFIX.
SET 'weir.checkpoint.store' = 'kafka://page-views-weir-checkpoints';

CREATE TABLE views (page STRING, status INT, latency_ms DOUBLE) WITH (
  'connector' = 'kafka', 'topic' = 'page-views', 'format' = 'json',
  'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'page-views-dead'
);

CREATE TABLE counts (page STRING PRIMARY KEY NOT ENFORCED, views BIGINT, slowest_ms DOUBLE) WITH (
  'connector' = 'upsert-kafka', 'topic' = 'page-view-counts', 'key.format' = 'raw', 'value.format' = 'json',
  'weir.emit' = 'on_checkpoint'  -- only the last row of each page and checkpoint
);

-- Renaming the view or an alias keeps the state. Check other edits with: weir plan FILE --against checkpoint
CREATE VIEW per_page AS
SELECT page, COUNT(*) AS views, MAX(latency_ms) AS slowest_ms
FROM views
WHERE status = 200 AND page IS NOT NULL
GROUP BY page;

INSERT INTO counts SELECT page, views, slowest_ms FROM per_page;
