// Fails if La Suite Meet uses a method, field, grant, webhook event or SDK release that nodes do not implement or test.
// Its argument is a checkout of Meet. Run `make drift-test`.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { describeOurs, implementedFields } from "./descriptions.mjs";
import { checkMeet } from "./meetcalls.mjs";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const checkout = process.argv[2];
if (!checkout) throw new Error("usage: meet.mjs CHECKOUT");

/** Returns the paths and texts of the files that match a pattern. */
function files(directory, pattern) {
  const paths = globSync(pattern, { cwd: directory, exclude: ["**/node_modules", "**/venv", "**/tests", "**/test_*", "**/*_test.go"] });
  if (paths.length === 0) throw new Error(`${directory} has no ${pattern}`);
  return paths.sort().map((path) => [path, readFileSync(join(directory, path), "utf8")]);
}

/** Returns the groups of each match of a regular expression in the files that match a pattern. */
const search = (directory, pattern, expression) => files(directory, pattern).flatMap(([, text]) => [...text.matchAll(expression)].map((match) => match.slice(1)));

const npmSDK = /"(livekit-client)": "([^"]+)"/g;
const pythonSDK = /\b(livekit-api|livekit-agents)[=~>]=([\d.]+)/g;
const oldestFirst = ([, a], [, b]) => a.localeCompare(b, "en", { numeric: true });

const problems = checkMeet({
  sources: files(checkout, "src/**/*.py"),
  versions: [...search(checkout, "src/frontend/package.json", npmSDK), ...search(checkout, "src/*/pyproject.toml", pythonSDK)],
}, {
  ours: describeOurs(root),
  implemented: implementedFields(root),
  refusedMethods: search(root, "node/api/unimplemented.go", /"(\w+\/\w+)": +NewMethod/g).flat(),
  claims: new Set(search(root, "node/auth/*.go", /json:"(\w+)/g).flat()),
  recipe: files(root, "docs/visio.md")[0][1],
  tested: new Map([...search(root, "bench/e2e/package.json", npmSDK), ...search(root, "bench/e2e/sdk/*.txt", pythonSDK)].sort(oldestFirst)),
});
if (problems.length > 0) {
  console.error(problems.join("\n"));
  process.exit(1);
}
console.log("nodes implement the calls, grants and webhook events that Meet uses");
