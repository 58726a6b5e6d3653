// Shows the rows of a view. The first read makes the instance load the whole view, so none is chosen
// at first. The table polls one page, because a stream of changes would begin with all rows.
import { changes, session } from "./access.js";
import { ageOf } from "./age.js";
import * as api from "./api.js";
import { byId, html, note, show } from "./dom.js";
import { count } from "./format.js";
import { columnsOf, rowsOf, rowsTable } from "./rows-table.js";

const pageRows = 100;

const chooser = byId("view-name", HTMLSelectElement);
const form = byId("view-filter", HTMLFormElement);
const column = byId("view-column", HTMLSelectElement);
const comparison = byId("view-comparison", HTMLSelectElement);
const value = byId("view-value", HTMLInputElement);
const previousButton = byId("view-previous", HTMLButtonElement);
const nextButton = byId("view-next", HTMLButtonElement);

/** @type {Weir.ServedView[]} */
let views = [];
/** The process and the attempt that have listed the views. Another one may run an edited job. */
let listedBy = "";

/**
 * What the user has asked for. Each choice makes a new object, so a slow reply to an earlier one is ignored.
 * @typedef {object} Selection
 * @property {Record<string, string>} filter
 * @property {string[]} pages has the tokens that lead to the current page
 * @property {string} [next] is the token of the following page
 * @property {boolean} [reading] is true during a request
 * @property {{text: string, taken: number}} [shown] describes the rows in the table, and has the time of their checkpoint
 */

/** @type {Selection} */
let selection = { filter: {}, pages: [] };

/** @param {Weir.Status} s */
export function showRows(s) {
  const run = `${s.started} ${s.attempt}`;
  if (session.views && listedBy !== run) void listViews(run);
  else void refresh();
}

/** @param {string} run */
async function listViews(run) {
  listedBy = run;
  try {
    views = await api.views(session.token);
  } catch (error) {
    listedBy = "";
    showStatus(`The views cannot be listed: ${api.explain(error)}`);
    return;
  }

  const chosen = chooser.value;
  showOptions(chooser, ["", ...views.map((view) => view.name)]);
  if (chooser.value === chosen) await refresh();
  else openView();
}

/** Replaces the options, and keeps the choice if it remains. @param {HTMLSelectElement} list @param {string[]} names */
function showOptions(list, names) {
  const chosen = list.value;
  show(list.id, ...names.map((name) => html("option", { value: name }, name || "Choose…")));
  if (list.value !== chosen) list.selectedIndex = Math.max(names.indexOf(chosen), 0);
}

async function refresh() {
  const view = session.views && views.find(({ name }) => name === chooser.value);
  form.hidden = !view;
  if (!view) show("view-status", whyNoRows());
  else if (!selection.reading) await read(view, selection);
}

function whyNoRows() {
  if (!session.views) return "Locked. See Records below.";
  return views.length > 0 ? "The instance loads a view when you choose it." : "The job writes no table with a key.";
}

/** @param {Weir.ServedView} view @param {Selection} asked */
async function read(view, asked) {
  const query = new URLSearchParams({ ...asked.filter, limit: String(pageRows) });
  const page = asked.pages.at(-1);
  if (page) query.set("page", page);

  asked.reading = true;
  try {
    const reply = await api.request(`views/${encodeURIComponent(view.name)}?${query}`, { token: session.token });
    if (asked === selection) showPage(view, reply);
  } catch (error) {
    if (asked === selection) showStatus(`The rows cannot be read: ${api.explain(error)}`);
  }
  asked.reading = false;
}

/** Rows stay in the table after a failed read, so their age stays too. @param {string | undefined} remark */
function showStatus(remark) {
  const { shown } = selection;
  const rows = shown ? [`${shown.text}, `, ageOf(shown.taken), " old", remark && ". "] : [];
  show("view-status", ...rows, remark);
}

/** @param {Weir.ServedView} view @param {string} reply */
function showPage(view, reply) {
  const page = /** @type {Weir.ViewPage} */ (api.parse(reply));
  const rows = rowsOf(reply);
  const columns = columnsOf(view, rows);
  selection.next = page.next;
  nextButton.disabled = !page.next;
  if (columns.length > 0) showOptions(column, columns);

  const place = page.next || selection.pages.length > 0 ? ` on page ${selection.pages.length + 1}` : "";
  selection.shown = { text: `${count(rows.length, "row")}${place} at checkpoint ${page.checkpoint}`, taken: Date.now() - page.age_ms };
  showStatus(page.incomplete && `The view is incomplete: ${page.incomplete}`);
  if (rows.length > 0) show("view-rows", ...rowsTable(columns, rows));
  else show("view-rows", note(page.next ? "No match so far. Next searches further." : "No rows."));
}

/** @param {Record<string, string>} filter @param {string[]} pages */
function select(filter, pages) {
  selection = { filter, pages };
  previousButton.disabled = pages.length === 0;
  show("view-status", "Loading…");
  show("view-rows");
  void refresh();
}

function openView() {
  form.reset();
  show(column.id);
  select({}, []);
}

chooser.addEventListener("change", openView);
changes.addEventListener("change", openView);
previousButton.addEventListener("click", () => select(selection.filter, selection.pages.slice(0, -1)));
nextButton.addEventListener("click", () => {
  if (selection.next) select(selection.filter, [...selection.pages, selection.next]);
});
form.addEventListener("submit", (event) => {
  event.preventDefault();
  select(value.value ? { [`${column.value}.${comparison.value}`]: value.value } : {}, []);
});
