// Turns numbers and times into short text.

const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });

/** Stands for a figure that is not known. */
export const unknown = "–";

/** @param {number} n */
export const exact = (n) => n.toLocaleString("en");

/** @param {number} n */
export const short = (n) => compact.format(n);

/** @param {number | undefined} n */
export const rate = (n) => (n === undefined ? unknown : `${short(n < 10 ? Math.round(n * 10) / 10 : Math.round(n))}/s`);

/** @param {number} share */
export const percent = (share) => `${Math.round(share * 100)}%`;

/** @param {number} n @param {string} noun */
export const count = (n, noun) => `${exact(n)} ${noun}${n === 1 ? "" : "s"}`;

/** @param {number[]} numbers */
export const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);

/** @param {number} n */
export function bytes(n) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(n, 1)) / 10));
  return `${(n / 1024 ** power).toFixed(power && 1)} ${units[power]}`;
}

/** @param {number} seconds */
export function duration(seconds) {
  if (seconds < 0.01) return `${(Math.max(seconds, 0) * 1000).toFixed(1)} ms`;
  if (seconds < 1) return `${Math.round(seconds * 1000)} ms`;
  if (seconds < 10) return `${seconds.toFixed(1)} s`;
  if (seconds < 120) return `${Math.round(seconds)} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  if (seconds < 172800) return `${Math.round(seconds / 3600)} h`;
  return `${exact(Math.round(seconds / 86400))} d`;
}

/** @param {string} from @param {string} to */
export const secondsBetween = (from, to) => (Date.parse(to) - Date.parse(from)) / 1000;

/** @param {string} time */
export const dateTime = (time) => new Date(time).toISOString().replace("T", " ").replace(/\.\d+Z$/, " UTC");

/** @param {string} time */
export const clock = (time) => dateTime(time).slice(-12);

const characters = new Intl.Segmenter();

/** Moves an index back to the start of its character, such as an emoji. @param {string} text @param {number} index */
const boundary = (text, index) => characters.segment(text).containing(index)?.index ?? index;

/** Shortens a text to at most limit code points, and cuts no character. @param {string} text @param {number} limit */
export function clipped(text, limit) {
  if (text.length <= limit) return text;
  const start = text.slice(0, 2 * limit + 1); // a code point takes up to two units
  const points = Array.from(start);
  if (points.length <= limit) return text;
  const end = points.slice(0, limit - 1).join("").length;
  return `${start.slice(0, boundary(start, end))}…`;
}

/**
 * Shortens a name in its middle. Long names often share their beginning, so most of the end stays.
 * @param {string} name @param {number} limit
 */
export function clippedName(name, limit) {
  if (name.length <= limit) return name;
  const head = Math.floor(limit / 3);
  return `${name.slice(0, boundary(name, head))}…${name.slice(boundary(name, name.length + head + 1 - limit))}`;
}

/** Writes numbers as ranges, such as "0–3, 7". @param {number[]} numbers */
export function ranges(numbers) {
  const all = new Set(numbers);
  const starts = [...all].filter((n) => !all.has(n - 1)).sort((a, b) => a - b);
  const range = (/** @type {number} */ start) => {
    let end = start;
    while (all.has(end + 1)) end++;
    return end === start ? `${start}` : `${start}–${end}`;
  };
  return starts.map(range).join(", ");
}

/**
 * Indents JSON without parsing it, because JavaScript would round large numbers.
 * @param {string} json
 */
export function indented(json) {
  let depth = 0;
  const newline = () => `\n${"  ".repeat(Math.min(Math.max(depth, 0), 32))}`;
  return json.trim().replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\}|\[\]|[{}[\],:]/g, (token) => {
    if (token === "{" || token === "[") depth++;
    else if (token === "}" || token === "]") depth--;
    else if (token === ":") return ": ";
    else if (token !== ",") return token;
    return token === "}" || token === "]" ? newline() + token : token + newline();
  });
}
