/** Persistent storage for drafts, opened hints and solved challenges. Falls back to memory. */

const PREFIX = "glomers.";

/** For browsers that deny storage, as some do in private windows, and for values that no longer fit. */
const inMemory = new Map<string, string>();
let failed = (): void => {};

export function recall<T>(name: string): T | null {
  try {
    const text = inMemory.get(name) ?? localStorage.getItem(PREFIX + name);
    return text === null ? null : (JSON.parse(text) as T);
  } catch {
    return null;
  }
}

export function keep(name: string, value: unknown): void {
  const text = JSON.stringify(value);
  try {
    localStorage.setItem(PREFIX + name, text);
    inMemory.delete(name);
  } catch {
    inMemory.set(name, text);
    failed();
  }
}

export function forget(name: string): void {
  inMemory.delete(name);
  if (storedNames().includes(name)) localStorage.removeItem(PREFIX + name);
}

/** The names of all values. */
export const names = (): string[] => [...new Set([...storedNames(), ...inMemory.keys()])].sort();

function storedNames(): string[] {
  try {
    return Object.keys(localStorage).flatMap((key) => (key.startsWith(PREFIX) ? [key.slice(PREFIX.length)] : []));
  } catch {
    return [];
  }
}

/** Calls back when a value can be kept only until the page is closed. */
export function whenUnsaved(callback: () => void): void {
  failed = callback;
}

/** Calls back when another tab of this page saves a value. */
export function listen(kept: (name: string) => void): void {
  window.addEventListener("storage", ({ key }) => {
    if (key?.startsWith(PREFIX)) kept(key.slice(PREFIX.length));
  });
}
