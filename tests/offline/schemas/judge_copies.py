"""Judges copies with Apache's Avro library, and with the validator of Confluent's client.

Each line of standard input is a request in JSON. The answer is a string with the fault, or "".
"""

import base64
import io
import json
import math
import sys
from decimal import Decimal
from functools import lru_cache
from typing import Any

import avro.io
import avro.schema
import jsonschema


class ComparableReader(avro.io.DatumReader):
    """Gives each union with its branch, and NaN in a form that equals itself."""

    def read_union(self, writers_schema: Any, readers_schema: Any, decoder: Any) -> object:
        index = decoder.read_long()
        branch = writers_schema.schemas[index]
        return index, self.read_data(branch, branch, decoder)

    def read_data(self, writers_schema: Any, readers_schema: Any, decoder: Any) -> object:
        value = super().read_data(writers_schema, readers_schema, decoder)
        return "NaN" if isinstance(value, float) and math.isnan(value) else value


def without_times(schema: dict[str, Any]) -> dict[str, Any]:
    """Leaves each time its number, because a datetime has neither nanoseconds nor all years."""
    return {k: v for k, v in schema.items() if k != "logicalType" or v == "decimal"}


@lru_cache(maxsize=1)
def reader_of(schema: str) -> ComparableReader:
    parsed = avro.schema.make_avsc_object(json.loads(schema, object_hook=without_times))
    return ComparableReader(parsed)


def judge_avro(schema: str, original: bytes, copied: bytes) -> str:
    def read(payload: bytes) -> tuple[object, bytes]:
        stream = io.BytesIO(payload)
        return reader_of(schema).read(avro.io.BinaryDecoder(stream)), stream.read()

    was, now = read(original), read(copied)
    return "" if was == now else f"{was!r} has become {now!r}"


def judge_json(schema: str, original: bytes, copied: bytes) -> str:
    # With floats, 0.57 would be no multiple of 0.01.
    parsed, value = (json.loads(text, parse_float=Decimal) for text in (schema, copied.decode()))
    validator = jsonschema.validators.validator_for(parsed)(parsed)
    faults = [error.message for error in validator.iter_errors(value)]
    return f"{original!r} has become {copied!r}: {faults}" if faults else ""


def main() -> None:
    for line in sys.stdin:
        request = json.loads(line)
        judge = {"avro": judge_avro, "json": judge_json}[request["format"]]
        original, copied = (base64.b64decode(request[k] or "") for k in ("original", "copied"))
        print(json.dumps(judge(request["schema"], original, copied)), flush=True)


if __name__ == "__main__":
    main()
