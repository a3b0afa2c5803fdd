// Other people's programs that run beside an act, and end with it.
import { spawn, spawnSync } from "node:child_process";
import { createWriteStream } from "node:fs";
import path from "node:path";
import { Skip } from "./check.mjs";

const running = new Set();
process.on("exit", () => running.forEach((child) => child.kill("SIGKILL")));

/** Skips the case unless a program is installed. */
export function need(program, debianPackage = program) {
  if (spawnSync("sh", ["-c", `command -v ${program}`]).status !== 0) throw new Skip(`needs ${program} (package ${debianPackage})`);
}

/** Starts a program. What it prints is in .printed and in NAME.log; .ended resolves to its exit code. */
export function start(ctx, name, program, args, env = {}) {
  const child = spawn(program, args.map(String), { cwd: ctx.out, env: { ...process.env, ...env }, stdio: ["ignore", "pipe", "pipe"] });
  const log = createWriteStream(path.join(ctx.out, `${ctx.room}-${name}.log`));
  running.add(child);
  child.printed = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (chunk) => {
      child.printed += chunk;
      log.write(chunk);
    });
  }
  child.ended = new Promise((resolve) => child.once("close", (code) => log.end(() => resolve(code))));
  ctx.undo.push(() => (child.kill("SIGKILL"), child.ended));
  return child;
}
