// Shows which job this is, its state, the verdict and the diagnosis, and whether the instance answers.
import { html, show } from "./dom.js";
import { clock, duration, secondsBetween } from "./format.js";
import { hasLetters, lettersLink } from "./letters.js";

/** How long the page says that the instance has restarted. */
const restartNoticeSeconds = 30;

const signs = { ok: "✓", warning: "!", error: "✕" };

/** @type {Weir.Status | undefined} */
let last;
/** The start of a process that replaced another while the page was open. */
let restarted = "";
/** The subject of the last announcement to screen readers. */
let announced = "";

/**
 * Updates the two places that follow the job even while the figures do not: the title, and the
 * notice of a frozen page.
 * @param {Weir.Status | undefined} s is undefined if the instance is unreachable.
 */
export function showPresent(s) {
  const name = (s ?? last)?.job ?? "The instance";
  const { level, summary } = s?.verdict ?? { level: "error", summary: "is unreachable" };
  document.title = level === "ok" ? `${name} · Weir` : `⚠ ${name} ${summary} · Weir`;
  show("frozen", html("p", { class: `verdict ${level}` }, `The page is frozen. At present, ${name} ${summary}.`));
}

/** @param {Weir.Status} s */
export function showHeader(s) {
  if (last && last.instance === s.instance && last.started !== s.started) restarted = s.started;
  last = s;
  show("job", s.job);
  showIdentity(s, s.state);
  showVerdict(s.job, s.verdict, s.verdict.level !== "ok" && hasLetters(s) && lettersLink());
  showDiagnosis(s.diagnosis, s.verdict);
  show("notices", ...notices(s).map((text) => html("p", { class: "notice" }, text)));
  document.body.classList.remove("stale");
}

/** @param {string | undefined} answer is the error of a proxy, if one answered. */
export function showUnreachable(answer) {
  if (last) showIdentity(last, "unreachable");
  const text = `${last ? `The figures are from ${clock(last.time)}. ` : ""}The page keeps trying.`;
  showVerdict("The instance", {
    kind: "unreachable",
    level: "error",
    summary: `is unreachable${answer ? ` (${answer})` : ""}`,
    findings: [{ level: "error", text }],
  });
  show("diagnosis");
  document.body.classList.add("stale");
}

/** @param {Weir.Status} s @param {string} state */
function showIdentity(s, state) {
  const level = { running: "ok", failed: "error", unreachable: "error" }[state] ?? "warning";
  const reason = s.attempt_reason ? ` (${s.attempt_reason})` : "";
  const facts = [
    s.guarantee?.replaceAll("_", " "), s.attempt > 0 && `attempt ${s.attempt}${reason}`, s.instance,
    `up ${duration(secondsBetween(s.started, s.time))}`,
  ];
  show("identity", html("span", { id: "state", class: `badge ${level}` }, state), html("span", { class: "muted" }, facts.filter(Boolean).join(" · ")));
}

/** @param {string} name @param {Weir.Verdict} v @param {Element | false} [link] */
function showVerdict(name, v, link) {
  const headline = `${name} ${v.summary}.`;
  const findings = v.findings.map((f) => html("p", {}, f.text, " ", f.advice));
  show("verdict", html("div", { class: `verdict ${v.level}` },
    html("span", { class: "sign", "aria-hidden": "true" }, signs[v.level]),
    html("div", {}, html("strong", {}, headline), " ", ...findings, link)));

  // The figures in the text change every second, which is too often to read aloud.
  const subject = [v.kind, v.summary].join();
  if (subject !== announced) show("announcement", headline, " ", v.findings[0]?.text);
  announced = subject;
}

/** Names the bottleneck, unless the verdict has done so. @param {Weir.Diagnosis} d @param {Weir.Verdict} v */
function showDiagnosis(d, v) {
  const repeats = v.findings.some((f) => f.text.includes(d.text));
  show("diagnosis", !repeats && html("p", { class: "notice" }, html("strong", {}, d.text), " ", d.advice));
}

/** @param {Weir.Status} s */
function notices(s) {
  const all = [];
  if (restarted === s.started && secondsBetween(restarted, s.time) < restartNoticeSeconds) {
    all.push(`The instance restarted at ${clock(restarted)}. Its counters start again from zero.`);
  }
  const measured = s.loads?.[0]?.subtasks ?? 0;
  if (s.members && s.state === "running" && measured < s.subtasks.length) {
    all.push(`Rates cover ${measured} of ${s.subtasks.length} subtasks. The others have not reported yet.`);
  }
  return all;
}
