/** `process`, and how a program ends. */

import { EventEmitter } from "events/";
import { crashReport, unhandled, VERSION } from "./errors.ts";
import { exitNow } from "./host.ts";
import { nextTick, on } from "./loop.ts";
import { stderr, stdin, stdout } from "./streams.ts";

/** The monotonic clock when a program starts, as under virtual time. */
const CLOCK_START_NS = 1_000_000_000_000n;
const NS_PER_S = 1_000_000_000n;
/** The exit status of a program whose top-level await never settles. */
const UNSETTLED = 13;

const clockNs = (): bigint => CLOCK_START_NS + BigInt(Math.round(performance.now() * 1e6));

function hrtime(since?: [number, number]): [number, number] {
  const ns = clockNs() - (since ? BigInt(since[0]) * NS_PER_S + BigInt(since[1]) : 0n);
  return [Number(ns / NS_PER_S), Number(ns % NS_PER_S)];
}

class Process extends EventEmitter {
  readonly title = "node";
  readonly argv: string[] = [];
  readonly execArgv: string[] = [];
  readonly execPath = "/usr/bin/node";
  readonly env: Record<string, string> = {};
  readonly pid = 4711;
  readonly ppid = 1;
  readonly platform = "linux";
  readonly arch = "x64";
  readonly version = VERSION;
  readonly versions = { node: VERSION.slice(1) };
  readonly release = { name: "node" };
  readonly features = {};
  readonly stdin = stdin;
  readonly stdout = stdout;
  readonly stderr = stderr;
  readonly nextTick = nextTick;
  readonly hrtime = Object.assign(hrtime, { bigint: clockNs });
  exitCode: number | undefined;
  directory = "/";
  /** Whether the main module's top-level await has settled. */
  isMainSettled = true;
  #isExiting = false;

  exit = (code: number | string | undefined = this.exitCode): never => {
    const status = Number(code ?? 0);
    if (!this.#isExiting) {
      this.#isExiting = true;
      this.exitCode = status;
      this.emit("exit", status);
    }
    return exitNow(this.exitCode ?? status);
  };

  reallyExit = exitNow;
  abort = () => exitNow(134);
  cwd = () => this.directory;
  uptime = () => performance.now() / 1000;
  umask = () => 0o22;
  memoryUsage = Object.assign(() => ({ rss: 0, heapTotal: 0, heapUsed: 0, external: 0, arrayBuffers: 0 }), {
    rss: () => 0,
  });
  cpuUsage = () => ({ user: 0, system: 0 });
  getuid = () => 0;

  emitWarning = (warning: unknown) => {
    stderr.write(`(node:${this.pid}) ${warning instanceof Error ? warning : `Warning: ${warning}`}\n`);
  };

  kill = (pid: number, signal?: string): boolean => {
    if (pid !== this.pid) throw Object.assign(new Error("kill ESRCH"), { code: "ESRCH", syscall: "kill" });
    return signal === undefined || this.emit(signal, signal) || exitNow(143);
  };
}

export const process = new Process();

on.uncaught = (error) => {
  if (process.emit("uncaughtException", error, "uncaughtException")) return;
  stderr.write(crashReport(error));
  process.exit(1);
};

/** Handles an unhandled rejection. */
export function reject(reason: unknown): void {
  if (process.emit("unhandledRejection", reason, undefined)) return;
  on.uncaught(reason instanceof Error ? reason : unhandled(reason));
}

on.idle = () => void process.emit("beforeExit", process.exitCode ?? 0);

on.end = () => {
  if (process.isMainSettled) process.exit();
  process.exit(UNSETTLED);
};
