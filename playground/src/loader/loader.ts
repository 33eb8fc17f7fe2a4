/**
 * Unpacks the page's script and starts it. The script is packed because many servers don't compress files. This loader
 * is inlined in index.html to save a request.
 */

/** The name of the packed script. The build fills it in. */
declare const SCRIPT: string;

async function load(): Promise<void> {
  const answer = await fetch(SCRIPT);
  if (!answer.ok || !answer.body) throw new Error(`${SCRIPT}: ${answer.status} ${answer.statusText}`);
  const unpacked = answer.body.pipeThrough(new DecompressionStream("gzip"));
  const script = await new Response(unpacked, { headers: { "content-type": "text/javascript" } }).blob();
  await import(URL.createObjectURL(script));
}

load().catch((error: Error) => {
  const status = document.getElementById("status");
  if (status) status.textContent = `This page can't be loaded: ${error.message}`;
});
