// The data source of a served page. A single-file page uses `embedded.js` instead.

/** Fetches a path from the server. */
export const ask = (path) => fetch(path);

/** Only a single-file page talks to the page around it, so that a site that embeds a served page learns nothing. */
export const embedder = () => null;
