// Polls the status and passes it to the views.
import * as access from "./access.js";
import * as api from "./api.js";
import { showCheckpoints } from "./checkpoints.js";
import { byId } from "./dom.js";
import { showErrors } from "./errors.js";
import { showFigures } from "./figures.js";
import { showHeader, showUnreachable } from "./header.js";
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

const pollMillis = 1000;
const views = [
  showHeader, showFigures, showPipeline, showLag, showCheckpoints, showInstances, showErrors, showSavepoints,
  showStorage, access.checkAccess, showLetters, showLookup, showResults, showRows, showScript,
];

let paused = false;

async function refresh() {
  let status;
  try {
    status = await api.status(access.session.token);
  } catch (error) {
    if (!paused) showUnreachable(error instanceof api.Refusal ? error.message : undefined);
    return;
  }
  if (!paused) for (const view of views) view(status);
}

async function poll() {
  try {
    if (!paused && !document.hidden) await refresh();
  } finally {
    setTimeout(() => void poll(), pollMillis);
  }
}

const pause = byId("pause", HTMLButtonElement);
pause.addEventListener("click", () => {
  paused = !paused;
  pause.textContent = paused ? "Unfreeze page" : "Freeze page";
  pause.classList.toggle("active", paused);
});

void poll();
