/** Starts the page's script. This loader is inlined in index.html to save a request. */

import { importPacked } from "./unpack.ts";

/** The name of the packed script. The build fills it in. */
declare const SCRIPT: string;

importPacked(SCRIPT).catch((error: Error) => {
  const status = document.getElementById("status");
  if (status) status.textContent = `This page can't be loaded: ${error.message}`;
});
