/** Stubs for the unsupported parts of Node.js. Using one throws an error that names it. */

/** The members of the modules of Node.js, and its globals under `globalThis`; the build fills it in. */
declare const MEMBERS: Record<string, string[]>;

export const membersOf = (module: string): string[] => MEMBERS[module] ?? [];

function missing(name: string): unknown {
  const fail = (): never => {
    throw new Error(`${name} is not available in the playground`);
  };
  return new Proxy(fail, {
    construct: fail,
    get: (target, key) =>
      typeof key === "symbol" || key in target ? Reflect.get(target, key) : missing(`${name}.${key}`),
  });
}

/** Adds stubs for a module's missing members. */
export function complete(name: string, module: object): object {
  for (const member of membersOf(name)) {
    if (member in module) continue;
    const value = missing(name === "globalThis" ? member : `${name}.${member}`);
    Object.defineProperty(module, member, { value, configurable: true, writable: true });
  }
  return module;
}
