/** Persistent storage for drafts, opened hints and solved challenges. Falls back to memory. */

const PREFIX = "glomers.";

/** For browsers that deny storage, as some do in private windows. */
const inMemory = new Map<string, string>();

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
  }
}

/** Calls back when another tab of this page saves a value. */
export function listen(kept: (name: string) => void): void {
  window.addEventListener("storage", ({ key }) => {
    if (key?.startsWith(PREFIX)) kept(key.slice(PREFIX.length));
  });
}
