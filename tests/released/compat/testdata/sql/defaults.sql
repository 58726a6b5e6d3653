-- Queries with the default order, time zone and batching.
SET 'table.exec.state.ttl' = '0';

-- Groups.
CREATE TABLE totals (k INT PRIMARY KEY, n BIGINT, money DECIMAL(20,2), mean INT, ratio BIGINT, tags BIGINT, vs BIGINT);
INSERT INTO totals
SELECT k, COUNT(*) AS n, SUM(price), AVG(v), SUM(id) / COUNT(*), COUNT(DISTINCT tag), COUNT(DISTINCT v)
FROM orders WHERE v > 0 GROUP BY k;

CREATE TABLE extremes (k INT PRIMARY KEY, low INT, high STRING, a INT, z INT, spread DOUBLE, once INT, large BIGINT);
INSERT INTO extremes
SELECT /*+ STATE_TTL('orders' = '30 d') */ k, MIN(id), MAX(tag), FIRST_VALUE(id), LAST_VALUE(id), STDDEV_POP(v),
  SUM(DISTINCT v), COUNT(*) FILTER (WHERE v > 4)
FROM orders GROUP BY k;

CREATE TABLE lists (k INT PRIMARY KEY, tags STRING, ids ARRAY<INT>);
INSERT INTO lists SELECT k, LISTAGG(DISTINCT tag, '/'), ARRAY_AGG(id ORDER BY id) FROM orders GROUP BY k;

CREATE VIEW `busy tags` AS
SELECT /*+ PREVIOUSLY('frequent') */ tag, g, COUNT(*) AS n FROM orders GROUP BY tag, g HAVING COUNT(*) > 2;
CREATE TABLE busy (tag STRING, g INT, n BIGINT, PRIMARY KEY (tag, g));
INSERT INTO busy SELECT * FROM `busy tags`;

CREATE TABLE subtotals (g INT, level BIGINT, n BIGINT, PRIMARY KEY (g, level));
INSERT INTO subtotals
SELECT COALESCE(g, -1), level, SUM(n)
FROM (SELECT g, GROUPING(g) AS level, COUNT(*) AS n FROM orders GROUP BY ROLLUP (g))
GROUP BY COALESCE(g, -1), level;

CREATE TABLE overall (name STRING PRIMARY KEY, n BIGINT);
INSERT INTO overall SELECT 'pairs', COUNT(*) FROM (SELECT DISTINCT tag, v FROM orders);

CREATE TABLE stock_totals (g INT PRIMARY KEY, n BIGINT, money DECIMAL(20,2), low INT, tags BIGINT);
INSERT INTO stock_totals SELECT g, COUNT(*), SUM(price), MIN(id), COUNT(DISTINCT tag) FROM stock GROUP BY g;

-- The aggregate reads a column of the Kafka key.
CREATE TABLE keyed_stock (k INT PRIMARY KEY, g INT) WITH (
  'connector' = 'upsert-kafka', 'topic' = 'stock', 'key.format' = 'json', 'value.format' = 'json',
  'value.fields-include' = 'EXCEPT_KEY');
CREATE TABLE key_totals (g INT PRIMARY KEY, ks BIGINT);
INSERT INTO key_totals SELECT g, SUM(k) FROM keyed_stock GROUP BY g;

CREATE TABLE expiring (k INT PRIMARY KEY, n BIGINT);
INSERT INTO expiring SELECT /*+ STATE_TTL('timed_orders' = '365 d') */ k, COUNT(*) FROM timed_orders GROUP BY k;

-- WHERE excludes the end of the input, which would hold back the earlier changes of its groups.
CREATE TABLE waiting (g INT PRIMARY KEY, n BIGINT);
INSERT INTO waiting SELECT g, COUNT(*) FROM timed_orders WHERE t < TIMESTAMP '2025-04-02 00:00:00' GROUP BY g;

-- Set operations and nested values.
CREATE TABLE stream_union (item INT PRIMARY KEY, n BIGINT);
INSERT INTO stream_union
SELECT item, COUNT(*)
FROM (SELECT items FROM orders UNION ALL SELECT items FROM payments) CROSS JOIN UNNEST(items) AS u (item)
GROUP BY item;

CREATE TABLE table_union (item INT PRIMARY KEY, n BIGINT);
INSERT INTO table_union
SELECT item, COUNT(*)
FROM (SELECT item FROM stock CROSS JOIN UNNEST(items) AS u (item) UNION ALL SELECT v FROM orders) GROUP BY item;

CREATE TABLE common (tag STRING, v INT, PRIMARY KEY (tag, v));
INSERT INTO common SELECT tag, v FROM orders INTERSECT SELECT tag, v FROM payments;

CREATE TABLE surplus (v INT PRIMARY KEY, n BIGINT);
INSERT INTO surplus SELECT v, COUNT(*) FROM (SELECT v FROM orders EXCEPT ALL SELECT v FROM payments) GROUP BY v;

-- Top-N and deduplication.
CREATE TABLE cheapest (tag STRING PRIMARY KEY, id INT);
INSERT INTO cheapest SELECT tag, id FROM orders QUALIFY ROW_NUMBER() OVER (PARTITION BY tag ORDER BY price, id) = 1;

CREATE TABLE podium (k INT, place BIGINT, id INT, PRIMARY KEY (k, place));
INSERT INTO podium
SELECT /*+ STATE_TTL('orders' = '365 d') */ k, ROW_NUMBER() OVER (PARTITION BY k ORDER BY v DESC, id) AS place, id
FROM orders QUALIFY place <= 3;

CREATE TABLE tied (id INT PRIMARY KEY, place BIGINT);
INSERT INTO tied SELECT id, RANK() OVER (PARTITION BY g ORDER BY v DESC) AS place FROM orders QUALIFY place <= 6;

CREATE TABLE oldest_stock (k INT PRIMARY KEY, id INT);
INSERT INTO oldest_stock SELECT k, id FROM stock ORDER BY id LIMIT 5;

CREATE TABLE first_arrived (k INT, g INT, id INT);
INSERT INTO first_arrived SELECT k, g, id FROM orders QUALIFY ROW_NUMBER() OVER (PARTITION BY k, g ORDER BY pt) = 1;

CREATE TABLE last_arrived (g INT PRIMARY KEY, ids BIGINT);
INSERT INTO last_arrived
SELECT g, SUM(id) FROM (SELECT * FROM orders QUALIFY ROW_NUMBER() OVER (PARTITION BY k, tag ORDER BY pt DESC) = 1)
GROUP BY g;

CREATE TABLE earliest (tag STRING, id INT);
INSERT INTO earliest
SELECT /*+ STATE_TTL('timed_orders' = '$FIRST_ROW_TTL') */ tag, id FROM timed_orders
QUALIFY ROW_NUMBER() OVER (PARTITION BY tag ORDER BY t) = 1;

-- The stored row matters only if an older one follows it, as at the start of each part.
CREATE TABLE latest (slot BIGINT PRIMARY KEY, id INT);
INSERT INTO latest
SELECT /*+ STATE_TTL('timed_orders' = '365 d') */ slot, id FROM timed_orders
QUALIFY ROW_NUMBER() OVER (PARTITION BY slot ORDER BY t DESC) = 1;

-- Windows.
CREATE VIEW tumbled AS
SELECT k, window_start, window_end, window_time, COUNT(*) AS n, COUNT(DISTINCT tag) AS tags, SUM(price) AS money
FROM TABLE(TUMBLE(TABLE timed_orders, DESCRIPTOR(t), INTERVAL '7' HOUR, INTERVAL '1' HOUR))
GROUP BY k, window_start, window_end, window_time;
CREATE TABLE tumbling (k INT, since TIMESTAMP(3), n BIGINT, tags BIGINT, money DECIMAL(20,2));
INSERT INTO tumbling SELECT k, window_start, n, tags, money FROM tumbled;

CREATE TABLE hopping (g INT, since TIMESTAMP(3), ids BIGINT);
INSERT INTO hopping
SELECT g, window_start, SUM(id) FROM HOP(timed_orders, t, INTERVAL '2' HOUR, INTERVAL '6' HOUR)
GROUP BY g, window_start, window_end;

CREATE TABLE cumulating (closed TIMESTAMP(3), ids BIGINT);
INSERT INTO cumulating
SELECT window_end, SUM(id) FROM CUMULATE(timed_orders, t, INTERVAL '3' HOUR, INTERVAL '1' DAY)
GROUP BY window_start, window_end;

CREATE TABLE sessions (k INT, since TIMESTAMP(3), ids BIGINT);
INSERT INTO sessions
SELECT k, SESSION_START(t, INTERVAL '90' MINUTE), SUM(id) FROM timed_orders
GROUP BY k, SESSION(t, INTERVAL '90' MINUTE);

CREATE TABLE by_arrival (since TIMESTAMP(3), ids BIGINT);
INSERT INTO by_arrival
SELECT window_start, SUM(id) FROM TUMBLE(orders, pt, INTERVAL '7' HOUR) GROUP BY window_start, window_end;

CREATE TABLE window_best (closed TIMESTAMP(3), id INT, place BIGINT);
INSERT INTO window_best
SELECT window_end, id, ROW_NUMBER() OVER (PARTITION BY window_start, window_end ORDER BY price, id) AS place
FROM HOP(timed_orders, t, INTERVAL '2' HOUR, INTERVAL '6' HOUR) QUALIFY place <= 2;

CREATE TABLE window_last (closed TIMESTAMP(3), tag STRING, id INT);
INSERT INTO window_last
SELECT window_end, tag, id FROM TUMBLE(timed_orders, t, INTERVAL '1' DAY)
QUALIFY ROW_NUMBER() OVER (PARTITION BY window_start, window_end, tag ORDER BY t DESC) = 1;

-- OVER and patterns.
CREATE TABLE history (id INT, earlier INT, later INT, total BIGINT, recent BIGINT, peak INT, place BIGINT);
INSERT INTO history
SELECT /*+ STATE_TTL('timed_orders' = '2 d') */ id, LAG(id, 2, 0) OVER w, LEAD(id) OVER w, SUM(v) OVER w,
  COUNT(DISTINCT tag) OVER (w RANGE BETWEEN INTERVAL '3' HOUR PRECEDING AND CURRENT ROW),
  MAX(v) OVER (w ROWS BETWEEN 3 PRECEDING AND CURRENT ROW), RANK() OVER (PARTITION BY g ORDER BY t)
FROM timed_orders WINDOW w AS (PARTITION BY k ORDER BY t);

CREATE TABLE running (id INT, total BIGINT);
INSERT INTO running SELECT id, SUM(v) OVER (PARTITION BY k ORDER BY pt ROWS UNBOUNDED PRECEDING) FROM timed_orders;

CREATE TABLE rises (k INT, opening INT, steps BIGINT, closing INT);
INSERT INTO rises SELECT * FROM timed_orders MATCH_RECOGNIZE (
  PARTITION BY k ORDER BY t, id
  MEASURES A.id AS opening, COUNT(UP.id) AS steps, Z.id AS closing
  ONE ROW PER MATCH SHOW TIMEOUT MATCHES
  AFTER MATCH SKIP TO NEXT ROW
  PATTERN (A UP+ Z) WITHIN INTERVAL '5' HOUR LIMIT 500 PARTIAL MATCHES
  DEFINE UP AS v > PREV(v), Z AS v <= LAST(UP.v)
);

-- Joins by time. A guard precedes each computed key.
CREATE TABLE paid (l INT, r INT);
INSERT INTO paid
SELECT o.id, p.id FROM timed_orders o JOIN timed_payments p
ON o.v > 1 AND 12 / (o.v + 1) = p.k AND p.t BETWEEN o.t - INTERVAL '1' HOUR AND o.t + INTERVAL '2' HOUR;

CREATE TABLE unpaid (l INT, r INT);
INSERT INTO unpaid
SELECT o.id, p.id FROM timed_orders o FULL JOIN timed_payments p
ON o.k = p.k AND o.v < p.v AND p.t BETWEEN o.t AND o.t + INTERVAL '2' HOUR;

CREATE TABLE same_window (l INT, r INT);
INSERT INTO same_window
SELECT o.id, p.id FROM TUMBLE(timed_orders, t, INTERVAL '3' HOUR) o
LEFT JOIN TUMBLE(timed_payments, t, INTERVAL '3' HOUR) p ON o.tag = p.tag AND o.window_end = p.window_end;

CREATE TABLE priced (l INT, r INT, price DECIMAL(10,2));
INSERT INTO priced
SELECT o.id, p.id, p.price FROM timed_orders o LEFT JOIN prices FOR SYSTEM_TIME AS OF o.t AS p
ON o.tag <> 't3' AND CAST(SUBSTRING(o.tag, 2) AS INT) = p.k;

CREATE TABLE planned (l INT, r INT, price DECIMAL(10,2));
INSERT INTO planned
SELECT o.id, p.id, p.price FROM timed_orders o JOIN plans FOR SYSTEM_TIME AS OF o.t AS p ON o.v = p.k;

CREATE VIEW last_payments AS
SELECT tag, id, t FROM timed_payments QUALIFY ROW_NUMBER() OVER (PARTITION BY tag ORDER BY t DESC) = 1;
CREATE TABLE after_payment (l INT, r INT);
INSERT INTO after_payment
SELECT o.id, p.id FROM timed_orders o JOIN last_payments FOR SYSTEM_TIME AS OF o.t AS p ON o.tag = p.tag;

-- Lookups.
CREATE TABLE rated (l INT, rate INT, region INT);
INSERT INTO rated
SELECT o.id, r.id, x.id FROM orders o
JOIN rates FOR SYSTEM_TIME AS OF o.pt AS r ON o.v > 1 AND 9 / (o.v + 1) = r.k
LEFT JOIN regions FOR SYSTEM_TIME AS OF PROCTIME() AS x ON o.k = x.k;

CREATE TABLE above_rate (l INT, r INT);
INSERT INTO above_rate SELECT o.id, r.id FROM orders o JOIN rates FOR SYSTEM_TIME AS OF o.pt AS r ON o.g > r.k;

-- Joins of tables, and change events.
CREATE TABLE same_key (k INT PRIMARY KEY, l INT, r INT);
INSERT INTO same_key SELECT s.k, s.id, c.id FROM stock s JOIN customers c ON s.k = c.k;

CREATE TABLE foreign_key (k INT PRIMARY KEY, l INT, r INT);
INSERT INTO foreign_key
SELECT c.k, c.id, s.id FROM customers c LEFT JOIN stock s ON c.g > 0 AND c.v * 6 / (c.g + 1) = s.k;

CREATE TABLE named_stock (name STRING PRIMARY KEY, id INT, v INT) WITH (
  'connector' = 'upsert-kafka', 'topic' = 'stock', 'key.format' = 'raw', 'value.format' = 'json',
  'value.fields-include' = 'EXCEPT_KEY');
CREATE TABLE text_key (name STRING PRIMARY KEY, r INT);
INSERT INTO text_key
SELECT a.name, b.id FROM named_stock a JOIN named_stock b ON '{"k":' || CAST(a.v * 5 AS STRING) || '}' = b.name;

CREATE TABLE balances (k INT PRIMARY KEY, due DECIMAL(20,2));
INSERT INTO balances
SELECT k, o.money - p.money FROM (SELECT k, SUM(price) AS money FROM orders GROUP BY k) o
JOIN (SELECT k, SUM(price) AS money FROM payments GROUP BY k) p USING (k);

CREATE TABLE large_customers (k INT PRIMARY KEY, id INT, price DECIMAL(10,2));
INSERT INTO large_customers SELECT k, id, price FROM customers WHERE v > 4;

CREATE TABLE customer_totals (g INT PRIMARY KEY, n BIGINT, money DECIMAL(20,2));
INSERT INTO customer_totals SELECT g, COUNT(*), SUM(price) FROM customers GROUP BY g;

-- This PRIMARY KEY is not the Kafka key, but both tell the same rows apart.
CREATE TABLE contacts ($COLUMNS, email STRING, PRIMARY KEY (email) NOT ENFORCED)
WITH ('connector' = 'kafka', 'topic' = 'customers', 'format' = 'debezium-json');
CREATE TABLE contact_totals (g INT PRIMARY KEY, ids BIGINT);
INSERT INTO contact_totals SELECT g, SUM(id) FROM contacts GROUP BY g;

-- Regular joins and subqueries.
CREATE TABLE pairs (l INT, r INT);
INSERT INTO pairs
SELECT /*+ STATE_TTL('o' = '365 d', 'p' = '400 d') */ o.id, p.id FROM timed_orders o, timed_payments p
WHERE o.v > 1 AND 12 / (o.v + 1) = p.k AND o.tag = p.tag;

CREATE TABLE outer_pairs (l INT, r INT, PRIMARY KEY (l, r));
INSERT INTO outer_pairs
SELECT COALESCE(o.id, 0), COALESCE(s.id, 0) FROM orders o FULL JOIN stock s
ON o.v > 1 AND 12 / (o.v + 1) = s.g AND o.tag = s.tag;

CREATE TABLE with_payment (id INT);
INSERT INTO with_payment SELECT id FROM orders WHERE (tag, v) IN (SELECT tag, v FROM payments);

CREATE TABLE never_ordered (k INT PRIMARY KEY, id INT);
INSERT INTO never_ordered
SELECT k, id FROM stock s WHERE NOT EXISTS (SELECT * FROM orders o WHERE o.tag = s.tag AND o.v = s.v);

CREATE TABLE above_mean (k INT PRIMARY KEY, n BIGINT);
INSERT INTO above_mean
SELECT k, (SELECT COUNT(*) FROM orders o WHERE o.tag = s.tag) FROM stock s WHERE id > (SELECT AVG(id) FROM payments p);

CREATE TABLE crossed (k INT PRIMARY KEY, ids BIGINT);
INSERT INTO crossed SELECT x.k, SUM(s.id) FROM stock s JOIN regions x ON s.g > x.k GROUP BY x.k;

-- Formats. WHERE excludes a record with an unfit v, whether it is dropped or its v is null.
CREATE TABLE damaged (k INT, v INT)
WITH ('connector' = 'kafka', 'topic' = 'damaged', 'format' = 'json', 'json.ignore-parse-errors' = 'true');
CREATE TABLE readable (k INT PRIMARY KEY, total BIGINT, vs BIGINT);
INSERT INTO readable SELECT k, SUM(v), COUNT(DISTINCT v) FROM damaged WHERE v >= 0 GROUP BY k;

CREATE TABLE lenient ($COLUMNS, PRIMARY KEY (k) NOT ENFORCED) WITH (
  'connector' = 'upsert-kafka', 'topic' = 'stock', 'key.format' = 'json', 'value.format' = 'json',
  'value.json.ignore-parse-errors' = 'true');
CREATE TABLE lenient_totals (g INT PRIMARY KEY, ids BIGINT);
INSERT INTO lenient_totals SELECT g, SUM(id) FROM lenient GROUP BY g;

CREATE TABLE cells (k INT, v INT) WITH ('connector' = 'kafka', 'topic' = 'lines', 'format' = 'csv');
CREATE TABLE cell_totals (k INT PRIMARY KEY, total BIGINT)
WITH ('connector' = 'upsert-kafka', 'topic' = 'cell_totals', 'key.format' = 'json', 'value.format' = 'csv');
INSERT INTO cell_totals SELECT k, SUM(v) FROM cells GROUP BY k;

CREATE TABLE lines (line STRING) WITH ('connector' = 'kafka', 'topic' = 'lines', 'format' = 'raw');
CREATE TABLE new_lines (line STRING) WITH ('connector' = 'kafka', 'topic' = 'new_lines', 'format' = 'raw');
INSERT INTO new_lines SELECT line FROM lines QUALIFY ROW_NUMBER() OVER (PARTITION BY line ORDER BY PROCTIME()) = 1;

CREATE TABLE encoded (k BIGINT, v BIGINT)
WITH ('connector' = 'kafka', 'topic' = 'encoded', 'format' = 'avro-confluent', 'avro-confluent.url' = '$REGISTRY');
CREATE TABLE encoded_totals (k BIGINT PRIMARY KEY, total BIGINT) WITH (
  'connector' = 'upsert-kafka', 'topic' = 'encoded_totals', 'key.format' = 'json',
  'value.format' = 'avro-confluent', 'value.avro-confluent.url' = '$REGISTRY');
INSERT INTO encoded_totals SELECT k, SUM(v) FROM encoded GROUP BY k;

CREATE TABLE annotated (
  k INT, n BIGINT, ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', headers MAP<STRING, STRING> METADATA
) WITH ('connector' = 'kafka', 'topic' = 'annotated', 'format' = 'json', 'key.format' = 'json', 'key.fields' = 'k');
INSERT INTO annotated
SELECT k, n, CAST(window_start AS TIMESTAMP_LTZ(3)), MAP['tags', CAST(tags AS STRING)] FROM tumbled;

-- A WATERMARK that serves only a TTL. Before the sixth release, the variable begins a comment.
CREATE TABLE dated_payments (g INT, v INT, t TIMESTAMP(3), WATERMARK FOR t AS t - INTERVAL '3' HOUR)
WITH ('connector' = 'kafka', 'topic' = 'payments', 'format' = 'json');
CREATE TABLE dated_totals (g INT PRIMARY KEY, total BIGINT);
$SINCE_SIXTH INSERT INTO dated_totals SELECT /*+ STATE_TTL('p' = '365 d') */ g, SUM(v) FROM dated_payments p GROUP BY g;
