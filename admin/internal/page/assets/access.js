// Finds out whether this browser may read records, and asks for the token if the instance has one.
// The token stays in memory, so a reload forgets it.
import * as api from "./api.js";
import { byId, show } from "./dom.js";

const form = byId("token-form", HTMLFormElement);
const input = byId("token", HTMLInputElement);
const button = byId("token-submit", HTMLButtonElement);

/** The token that the instance has accepted, and whether all restricted routes and the views are allowed. */
export const session = { token: "", allowed: false, views: false };

/** Sends the event "change" when the session changes. */
export const changes = new EventTarget();

/** The start of the process that was asked. Another process may have another token. */
let asked = "";
/** The check whose answer counts, so that a slow answer does not replace a later one. @type {symbol | undefined} */
let pending;

/** A token is checked with each status, because its file can be replaced at any time. @param {Weir.Status} s */
export function checkAccess(s) {
  if (pending || (asked === s.started && !session.token)) return;
  asked = s.started;
  void check(session.token);
}

/** @param {string} token */
async function check(token) {
  const mine = Symbol();
  pending = mine;
  try {
    const access = await api.access(token);
    // The page can outlive its instance, and an earlier release tells nothing about the views.
    if (pending === mine) apply(access, access.views ?? access, token);
  } catch (error) {
    asked = "";
    if (pending === mine) show("access", `Cannot check access: ${api.explain(error)}.`);
  }
  if (pending === mine) pending = undefined;
}

/** @param {Weir.Permission} all @param {Weir.Permission} views @param {string} token */
function apply(all, views, token) {
  const changed = session.allowed !== all.allowed || session.views !== views.allowed;
  show("access", describe(all, views, token));
  Object.assign(session, { allowed: all.allowed, views: views.allowed, token: views.allowed ? token : "" });
  form.hidden = !session.token && views.reason !== "unauthorized";
  const hadFocus = document.activeElement === input;
  input.parentElement?.toggleAttribute("hidden", views.allowed);
  if (views.allowed && hadFocus) button.focus();
  show(button.id, views.allowed ? "Lock" : "Unlock");
  if (changed) changes.dispatchEvent(new Event("change"));
}

/** @param {Weir.Permission} all @param {Weir.Permission} views @param {string} token */
function describe(all, views, token) {
  if (all.allowed) return token ? "Unlocked until the page is reloaded." : "Visible because this browser is on the instance's host.";
  if (views.allowed) return "Unlocked only the views, because the token is the http.read_token.";
  if (views.reason !== "unauthorized") return "Records are visible only on the instance's host, unless the instance has http.token.";
  if (token && token === session.token) return "The instance no longer accepts the token. Enter its current one.";
  if (token) return "The token does not match the instance's http.token or http.read_token.";
  return all.reason === "unauthorized" ? "Keys and values need the instance's http.token." : "Views need the instance's http.read_token.";
}

/** Locks the page at once. The next status then asks which token it needs. */
function lock() {
  [pending, asked] = [undefined, ""];
  const refused = { allowed: false, reason: "unauthorized" };
  apply(refused, refused, "");
}

form.addEventListener("submit", (event) => {
  event.preventDefault();
  const token = input.value.trim();
  input.value = "";
  if (session.token) lock();
  else if (/[^ -~]/.test(token)) show("access", "A token has only printable ASCII characters.");
  else if (token) void check(token);
});

// The second click of a double click would undo the first.
button.addEventListener("click", (event) => {
  if (event.detail > 1) event.preventDefault();
});
