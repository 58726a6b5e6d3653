"""Prints the rows of an Iceberg table with pyiceberg, as Judge.java does.

The arguments are the table, and then the properties of its catalog as NAME=VALUE."""
import sys
from datetime import UTC, date, datetime, timedelta

import pyarrow.types as is_a
from pyiceberg.catalog.rest import RestCatalog

MICROSECOND = timedelta(microseconds=1)


def text(value, of):
    if value is None:
        return "null"
    if is_a.is_struct(of):
        return row_text(value, of)
    if is_a.is_map(of):
        return "{" + " ".join(sorted(f"{k}:{text(v, of.item_type)}" for k, v in value)) + "}"
    if isinstance(value, list):
        return "[" + " ".join(text(v, of.value_type) for v in value) + "]"
    if isinstance(value, bytes):
        return "x" + value.hex()
    if is_a.is_timestamp(of):
        since = value - datetime(1970, 1, 1, tzinfo=UTC if of.tz else None)
        return ("utc" if of.tz else "local") + str(since // MICROSECOND)
    if is_a.is_time(of):
        return f"time{(datetime.combine(date.min, value) - datetime.min) // MICROSECOND}"
    if is_a.is_date(of):
        return f"day{(value - date(1970, 1, 1)).days}"
    if is_a.is_floating(of):
        return f"{value:.3f}"
    return str(value).lower() if is_a.is_boolean(of) else str(value)


def row_text(row, fields):
    return "(" + " ".join(text(row[f.name], f.type) for f in fields) + ")"


catalog = RestCatalog("judge", **dict(arg.split("=", 1) for arg in sys.argv[2:]))
rows = catalog.load_table(sys.argv[1]).scan().to_arrow()
sys.stdout.reconfigure(encoding="utf-8")
for row in rows.to_pylist():
    print(row_text(row, rows.schema))
