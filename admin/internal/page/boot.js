// Reloads the page if a script or a style sheet did not arrive, as when the instance restarts during
// the load. A browser never repeats such a request. page.go puts this script into index.html,
// because a separate file could be lost in the same way.
{
  const [retryMillis, timeoutMillis] = [1000, 5000];
  let recovering = false;

  // A reload without an answer would end at the browser's error page, where no script runs.
  const reloadIfReachable = async () => {
    const response = await fetch(location.href, { cache: "no-store", signal: AbortSignal.timeout(timeoutMillis) }).catch(() => undefined);
    if (response?.ok) location.reload();
    else retryLater();
  };
  const retryLater = () => void setTimeout(() => void reloadIfReachable(), retryMillis);

  // These events do not bubble, so the listener captures them. A lost import fails its script.
  addEventListener("error", ({ target }) => {
    if (recovering || !(target instanceof Element && target.matches("script, link[rel=stylesheet]"))) return;
    recovering = true;
    retryLater();
  }, { capture: true });
}
