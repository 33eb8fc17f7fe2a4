/** The licenses of the libraries that are in the site. */

import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** An entry of package-lock.json. */
type Package = { version?: string; license?: string; dev?: boolean };

const here = join(import.meta.dirname, "..");

export function licenses(): string {
  const lock = JSON.parse(readFileSync(join(here, "package-lock.json"), "utf8")) as {
    packages: Record<string, Package>;
  };
  const packages = Object.entries(lock.packages).filter(([path, { dev }]) => path !== "" && !dev);
  const texts = packages.map(([path, { version, license }]) => {
    const name = path.replace(/^.*node_modules\//, "");
    const file = readdirSync(join(here, path)).find((file) => /^licen[cs]e/i.test(file));
    const text = file ? readFileSync(join(here, path, file), "utf8").trim() : `https://www.npmjs.com/package/${name}`;
    return `${name} ${version}: ${license}\n\n${text}\n`;
  });
  const options = ["--package", "glomers", "--target", "wasm32-wasip1", "--edges", "normal", "--prefix", "none"];
  const crates = execFileSync("cargo", ["tree", "--locked", ...options, "--format", "{p}: {l}, {r}"], {
    cwd: join(here, ".."),
    encoding: "utf8",
  });
  // Those without a version of their own are this project's, and come with their path.
  const names = [...new Set(crates.split("\n"))].filter(
    (line) => line !== "" && !line.includes(` (${join(here, "..")}`),
  );
  return `Libraries in the page\n\n${texts.join("\n\n")}\n\nLibraries in the workbench\n\n${names.sort().join("\n").replaceAll(" (*)", "")}\n`;
}
