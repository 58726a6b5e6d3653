// Polls the status and passes it to the views.
import * as access from "./access.js";
import { resetAge } from "./age.js";
import * as api from "./api.js";
import { showCheckpoints } from "./checkpoints.js";
import { byId } from "./dom.js";
import { showErrors } from "./errors.js";
import { showFigures } from "./figures.js";
import { showHeader, showPresent, showUnreachable } from "./header.js";
import { showInstances } from "./instances.js";
import { showLag } from "./lag.js";
import { showLetters } from "./letters.js";
import { showLookup } from "./lookup.js";
import { showPipeline } from "./pipeline.js";
import { showResults } from "./results.js";
import { showRows } from "./rows.js";
import { showSavepoints } from "./savepoints.js";
import { showScript } from "./script.js";
import { showStorage } from "./storage.js";

const [pollMillis, hiddenPollMillis] = [1000, 5000];
const views = [
  showHeader, showFigures, showPipeline, showLag, showCheckpoints, showInstances, showErrors, showSavepoints,
  showStorage, showLetters, showLookup, showResults, showRows, showScript,
];

let paused = false;

/** A page that is frozen or hidden keeps its figures, and still learns how the job is doing. */
async function refresh() {
  let status;
  try {
    status = await api.status(access.session.token);
  } catch (error) {
    showPresent(undefined);
    if (!paused) showUnreachable(error instanceof api.Refusal ? error.message : undefined);
    return;
  }
  showPresent(status);
  access.checkAccess(status);
  if (paused || document.hidden) return;
  for (const view of views) view(status);
  resetAge();
}

/** Waits for the time of the next poll, or until the page is hidden or shown. */
const nextPoll = () => new Promise((resolve) => {
  setTimeout(resolve, document.hidden ? hiddenPollMillis : pollMillis);
  document.onvisibilitychange = resolve;
});

async function poll() {
  for (;;) {
    await refresh().catch(reportError);
    await nextPoll();
  }
}

const pause = byId("pause", HTMLButtonElement);
pause.addEventListener("click", () => {
  paused = !paused;
  pause.textContent = paused ? "Unfreeze page" : "Freeze page";
  pause.classList.toggle("active", paused);
  byId("frozen", HTMLElement).hidden = !paused;
});

void poll();
