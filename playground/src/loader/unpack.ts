/** Imports a gzipped script of the site. Scripts are packed because many servers don't compress files. */
export async function importPacked(name: string): Promise<unknown> {
  const answer = await fetch(name);
  if (!answer.ok || !answer.body) throw new Error(`${name}: ${answer.status} ${answer.statusText}`);
  const unpacked = answer.body.pipeThrough(new DecompressionStream("gzip"));
  const script = await new Response(unpacked, { headers: { "content-type": "text/javascript" } }).blob();
  return import(URL.createObjectURL(script));
}
