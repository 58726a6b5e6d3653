//go:build integration

package debezium

// All logins are in one millisecond, and the order of their times is not that of their IDs.
// wall is beyond the range of 64 bits of nanoseconds.
const loginTables = `
CREATE TABLE logins (id int PRIMARY KEY, email text, seen timestamptz, wall timestamp);
INSERT INTO logins SELECT n, 'u' || n % 14, at, at + interval '1000 years' FROM generate_series(0, 41) n,
	LATERAL (SELECT timestamptz '2026-04-07 09:00:00.25+02' + (n * 389 % 997) * interval '1 microsecond') t (at);
`

// lastLogins runs both in Weir and in PostgreSQL.
const lastLogins = `SELECT seen, city, wall FROM (
  SELECT seen, city, wall, ROW_NUMBER() OVER (PARTITION BY city ORDER BY seen DESC) AS place
  FROM logins JOIN users ON logins.email = users.email) numbered WHERE place = 1`

// loginJob continues rekeyedJob. The time is the key of its result, so a delete needs all digits too.
// The table coarse keeps only milliseconds, which is allowed for a column outside the key.
const loginJob = `
CREATE TABLE logins (id INT PRIMARY KEY, email STRING, seen TIMESTAMP_LTZ(6), wall TIMESTAMP(6))
  WITH (` + changeEvents + `logins');
CREATE TABLE last_logins (seen TIMESTAMP_LTZ(6) PRIMARY KEY, city STRING, wall TIMESTAMP(6))
  WITH ('connector' = 'jdbc', 'url' = '${REPORTS}', 'table-name' = 'last_logins',
  'weir.topic' = '${JOB}.last_logins', 'weir.postgres.create' = 'true');
CREATE TABLE coarse (id INT PRIMARY KEY, seen TIMESTAMP_LTZ(6))
  WITH ('connector' = 'jdbc', 'url' = '${REPORTS}', 'table-name' = 'coarse', 'weir.topic' = '${JOB}.coarse');
INSERT INTO coarse SELECT id, seen FROM logins;
INSERT INTO last_logins ` + lastLogins + ";\n"

const changeLogins = `DELETE FROM logins WHERE seen = (SELECT max(seen) FROM logins);
UPDATE logins SET seen = (SELECT max(seen) FROM logins) + interval '1 microsecond'
	WHERE seen = (SELECT min(seen) FROM logins);
`
