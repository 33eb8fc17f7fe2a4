// Follows a live run: reloads its data when the journal grows, and the whole page when the run ends, unless
// someone is reading it.

/** The pause between reloads, in milliseconds. Each one reads the whole journal. */
const PAUSE_MS = 2000;

export function follow(address, grown, ended) {
  let isInUse = false;
  for (const type of ["pointerdown", "keydown", "wheel"])
    addEventListener(type, () => {
      isInUse = true;
    });
  const source = new EventSource(`/live/${address}`);
  let [isReading, isStale] = [false, false];
  source.addEventListener("grown", async () => {
    isStale = true;
    if (isReading) return;
    isReading = true;
    while (isStale) {
      isStale = false;
      await grown();
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
    isReading = false;
  });
  source.addEventListener("ended", () => {
    source.close();
    if (isInUse) ended();
    else location.reload();
  });
}
