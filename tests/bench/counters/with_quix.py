"""A keyed count with Quix Streams. Usage: with_quix.py BROKER INPUT OUTPUT DIRECTORY."""

import sys

from quixstreams import Application, State

broker, source, sink, directory = sys.argv[1:]
app = Application(
    broker_address=broker,
    consumer_group=sink,
    auto_offset_reset="earliest",
    processing_guarantee="exactly-once",
    commit_interval=1.0,
    state_dir=directory,
    loglevel="WARNING",
)


def count(_value: object, state: State) -> dict[str, int]:
    total = state.get("count", 0) + 1
    state.set("count", total)
    return {"count": total}


app.dataframe(app.topic(source)).apply(count, stateful=True).to_topic(app.topic(sink))
app.run()
