-- Queries that need release 34b37b9.
SET 'table.exec.state.ttl' = '0';

-- Lookups in a database that take the best row, or ask whether one exists.
CREATE TABLE labels (k INT PRIMARY KEY, g INT, n INT)
WITH ('connector' = 'jdbc', 'url' = 'jdbc:$DATABASE', 'table-name' = 'labels');

CREATE TABLE best_labels (g INT PRIMARY KEY, ns BIGINT);
INSERT INTO best_labels
SELECT o.g, SUM(l.n) FROM orders o
JOIN LATERAL (SELECT n FROM labels FOR SYSTEM_TIME AS OF PROCTIME() WHERE g = o.g ORDER BY n DESC LIMIT 1) l ON l.n > o.v
GROUP BY o.g;

CREATE TABLE labeled (g INT PRIMARY KEY, n BIGINT);
INSERT INTO labeled
SELECT o.g, COUNT(*) FROM orders o
WHERE EXISTS (SELECT * FROM labels FOR SYSTEM_TIME AS OF PROCTIME() WHERE k = o.v) GROUP BY o.g;
