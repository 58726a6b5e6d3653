// Lists the savepoints. Each request reads the checkpoint store, so there are few.
import * as api from "./api.js";
import { html, note, show, table } from "./dom.js";
import { bytes, dateTime } from "./format.js";

const refreshMillis = 30_000;
const maxRows = 200;

let due = 0;

/** @param {Weir.Status} s */
export function showSavepoints(s) {
  if (s.state === "starting" || performance.now() < due) return; // the store is not open yet
  due = performance.now() + refreshMillis;
  api.savepoints().then(showList, (error) => {
    if (error instanceof api.Refusal) show("savepoint-table", note(error.message));
    else due = 0;
  });
}

/** @param {Weir.Savepoint[]} savepoints */
function showList(savepoints) {
  const rows = savepoints.slice(0, maxRows).map((p) => p.damaged
    ? [p.name, html("span", { class: "badge error" }, "damaged"), p.damaged]
    : [p.name, p.created && dateTime(p.created), kind(p), String(p.checkpoint), bytes(p.bytes)]);
  show("savepoint-table",
    rows.length > 0
      ? table(["Name|wraps", "Created", "Kind|wraps", "Checkpoint|number", "Size|number"], rows)
      : note("No savepoints. Take one with weir savepoint create, or schedule them with savepoints.every."),
    savepoints.length > maxRows && note(`These are the newest ${maxRows}; weir savepoint list shows all.`));
}

/** @param {Weir.Savepoint} savepoint */
function kind(savepoint) {
  if (savepoint.scheduled) return "scheduled";
  return savepoint.automatic ? "automatic" : "manual";
}
