// Finds out whether this browser may read records, and asks for the token if the instance has one.
// The token stays in memory, so a reload forgets it.
import * as api from "./api.js";
import { byId, show } from "./dom.js";

const form = byId("token-form", HTMLFormElement);
const input = byId("token", HTMLInputElement);

/** The token that the instance has accepted, and whether restricted routes are allowed. */
export const session = { token: "", allowed: false };

/** Sends the event "change" when the session changes. */
export const changes = new EventTarget();

/** The start of the process that was asked. Another process may have another token. */
let asked = "";
/** Counts the checks, so that a slow answer does not replace a later one. */
let checks = 0;

/** @param {Weir.Status} s */
export function checkAccess(s) {
  if (asked === s.started) return;
  asked = s.started;
  void check(session.token);
}

/** @param {string} token */
async function check(token) {
  const mine = ++checks;
  try {
    const access = await api.access(token);
    if (mine === checks) apply(access, token);
  } catch (error) {
    asked = "";
    show("access", `Cannot check access: ${api.explain(error)}.`);
  }
}

/** @param {Weir.Access} access @param {string} token */
function apply({ allowed, reason }, token) {
  const changed = session.allowed !== allowed;
  Object.assign(session, { allowed, token: allowed ? token : "" });
  form.hidden = !session.token && reason !== "unauthorized";
  const hadFocus = document.activeElement === input;
  input.parentElement?.toggleAttribute("hidden", allowed);
  if (allowed && hadFocus) byId("token-submit", HTMLElement).focus();
  show("token-submit", allowed ? "Lock" : "Unlock");
  show("access", describe(allowed, reason, token));
  if (changed) changes.dispatchEvent(new Event("change"));
}

/** @param {boolean} allowed @param {string | undefined} reason @param {string} token */
function describe(allowed, reason, token) {
  if (allowed) return token ? "Unlocked until the page is reloaded." : "Visible because this browser is on the instance's host.";
  if (reason !== "unauthorized") return "Records are visible only on the instance's host, unless the instance has http.token.";
  return token ? "The token does not match the instance's http.token." : "Keys and values need the instance's http.token.";
}

form.addEventListener("submit", (event) => {
  event.preventDefault();
  const token = input.value.trim();
  input.value = "";
  if (session.allowed) apply({ allowed: false, reason: "unauthorized" }, "");
  else if (/^[ -~]*$/.test(token)) void check(token);
  else show("access", "A token has only printable ASCII characters.");
});
