"""Reads cases as JSON from stdin, and writes the rows that SQLite gives for their queries."""
import json
import sqlite3
import sys


def answer(case):
    db = sqlite3.connect(":memory:")
    db.executescript("""
        PRAGMA case_sensitive_like = ON;
        CREATE TABLE events (id, ts, a, b, t, d);
        CREATE TABLE latest (id, ts, a, b, t, d);
        CREATE VIEW timed AS SELECT * FROM events;
    """)
    for change in case["Changes"]:
        db.execute("DELETE FROM latest WHERE id = :ID", change)
        if not change["Deleted"]:
            for table in ("events", "latest"):
                db.execute(f"INSERT INTO {table} VALUES (:ID, :TS, :A, :B, :T, :Cents)", change)
    return [[dict(zip("abtd", row)) for row in db.execute(query)] for query in case["Queries"]]


json.dump([answer(case) for case in json.load(sys.stdin)], sys.stdout)
