// The entry point of the single-file page.

import { showPictures } from "./embedded.js";
import "./page.js";

showPictures();
