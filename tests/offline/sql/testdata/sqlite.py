"""Reads cases as JSON from stdin, and writes the rows that SQLite gives for their queries."""
import json
import sqlite3
import statistics
import sys


def aggregate(result):
    """Returns an aggregate that SQLite lacks. result gets the argument tuples that have no null."""
    class Rows(list):
        def step(self, *row):
            self.append(row)

        def inverse(self, *row):
            self.remove(row)

        def value(self):
            complete = [row for row in self if None not in row]
            return result(complete) if complete else None

        finalize = value

    return Rows


def answer(case):
    db = sqlite3.connect(":memory:")
    db.create_window_function("max_by", 2, aggregate(lambda rows: max((by, value) for value, by in rows)[1]))
    db.create_window_function("min_by", 2, aggregate(lambda rows: min((by, value) for value, by in rows)[1]))
    db.create_window_function("median", 1, aggregate(lambda rows: statistics.median(x for x, in rows)))
    db.executescript("""
        PRAGMA case_sensitive_like = ON;
        CREATE TABLE events (id, ts, a, b, t, d, seq, items);
        CREATE TABLE latest (id, ts, a, b, t, d, seq, items);
        CREATE VIEW timed AS SELECT * FROM events;
        CREATE VIEW tumbled AS SELECT *, ts / 5000 * 5000 AS window_start, ts / 5000 * 5000 + 5000 AS window_end FROM events;
        CREATE VIEW hopped AS SELECT events.*, (ts / 5000 - back) * 5000 AS window_start, (ts / 5000 - back) * 5000 + 7000 AS window_end
            FROM events, (SELECT 0 AS back UNION SELECT 1) WHERE ts < window_end;
        CREATE VIEW sessions AS SELECT *, TOTAL(starts) OVER (PARTITION BY a ORDER BY ts) AS session
            FROM (SELECT *, ts - LAG(ts) OVER (PARTITION BY a ORDER BY ts) > 2000 AS starts FROM events);
    """)
    for change in case["Changes"]:
        db.execute("DELETE FROM latest WHERE id = :ID", change)
        if not change["Deleted"]:
            for table in ("events", "latest"):
                db.execute(f"INSERT INTO {table} VALUES (:ID, :TS, :A, :B, :T, :Cents, :Seq, :Items)", change)
    return [[dict(zip("abtd", row)) for row in db.execute(query)] for query in case["Queries"]]


json.dump([answer(case) for case in json.load(sys.stdin)], sys.stdout)
