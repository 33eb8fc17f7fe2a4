/** The snapshot from which every program starts. */

import { FUNCTIONS, type Library } from "./border.ts";
import { type Box, type Engine, type Image, SCRIPT } from "./engine.ts";

/** An interpreter with the library loaded, from which all others are cloned. */
export interface Prepared {
  image: Image;
  library: Library<Box, number>;
  nothing: Box;
  /** The descriptors of stdout and stderr. */
  streams: Box[];
}

/** Loads the library, whose script is `text`, and takes the snapshot. */
export function prepare(engine: Engine, text: string): Prepared {
  const boot = engine.evaluate(text, "node:internal", SCRIPT);
  const made = engine.call(boot, engine.functions(FUNCTIONS));
  const of = (name: string) => engine.property(made, name);
  const library = {
    mailbox: engine.array(of("mailbox")).byteOffset,
    start: of("start"),
    next: of("next"),
    receive: of("receive"),
    take: of("take"),
    reject: of("reject"),
    stop: of("stop"),
    members: of("members"),
  };
  engine.runJobs();
  const nothing = engine.box(undefined);
  const streams = [engine.box(1), engine.box(2)];
  return { image: engine.image(), library, nothing, streams };
}
