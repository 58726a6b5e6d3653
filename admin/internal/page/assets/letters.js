// Shows the counts of rejected records and, with access, the latest dead letters.
import { changes, session } from "./access.js";
import * as api from "./api.js";
import { html, note, show, table } from "./dom.js";
import { count, exact, sum } from "./format.js";
import { excerpt, place } from "./record.js";

/** Each request makes the instance read from Kafka, so the page asks only while there is news. */
const pauseMillis = 5000;

/** @type {Weir.Status | undefined} */
let last;
/** The process, attempt and count of dead letters that were seen last. */
let seen = "";
/** The list is final once it was read after the commit of this checkpoint. */
let settledAt = 0;
let [wanted, due] = [true, 0];

/** Reports whether the job has written dead letters in this attempt, or has some to redrive. @param {Weir.Status} s */
export const hasLetters = (s) => s.subtasks.some((t) => t.dead_letters > 0) || (s.redrivable ?? []).some((r) => !r.sink);

export const lettersLink = () => html("a", { href: "#letters" }, "Show the dead letters");

/** @param {Weir.Status} s */
export function showLetters(s) {
  last = s;
  const [dead, dropped] = [sum(s.subtasks.map((t) => t.dead_letters)), sum(s.subtasks.map((t) => t.dropped))];
  show("rejected", `In this attempt: ${count(dead, "dead letter")}, ${exact(dropped)} dropped`);
  const committed = s.checkpoints.committed?.id ?? 0;
  const now = [s.started, s.attempt, dead].join();
  if (now !== seen) [seen, wanted, settledAt] = [now, true, dead && committed + s.checkpoints.in_progress.length + 1];
  if (!s.graph?.nodes.some((n) => n.kind === "dead_letters")) show("letters", note("The pipeline has no dead-letter topic."));
  else if (!session.allowed) show("letters", note("Locked."));
  else if (wanted && performance.now() >= due) void load(committed < settledAt);
}

/** @param {boolean} again */
async function load(again) {
  [wanted, due] = [again, Infinity];
  try {
    const letters = await api.deadLetters(session.token);
    if (session.allowed) showList(letters);
  } catch (error) {
    wanted = true;
    if (session.allowed) show("letters", note(`The dead letters cannot be shown: ${api.explain(error)}`));
  }
  due = performance.now() + pauseMillis;
}

/**
 * Returns the view, the column and the line of a script, or else the step.
 * @param {Weir.DeadLetter} letter
 */
function failedAt({ location: at, operator }) {
  if (!at) return operator;
  return at.column ? `${at.view} (column ${at.column}, line ${at.line})` : `${at.view} (line ${at.line})`;
}

/** @param {Weir.DeadLetter[]} letters */
function showList(letters) {
  const rows = letters.map((l) => [
    place(l.timestamp, l.origin ?? l.position), failedAt(l), l.error, excerpt(l.key), excerpt(l.value),
  ]);
  show("letters", rows.length > 0 ? table(["Record", "Step|wraps", "Error|data message", "Key|data", "Value|data"], rows) : note("No committed dead letters."));
}

changes.addEventListener("change", () => {
  [wanted, due] = [true, 0];
  if (last) showLetters(last);
});
