// Compares proto/livekit with the descriptors in the newest release of LiveKit's npm package, and the API's methods with
// those that LiveKit's server SDK calls. Run `make protocol-test`, which needs access to the npm registry.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { compare, outdated } from "./compare.mjs";
import { describeOurs, describeTheirs, implementedFields } from "./descriptions.mjs";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const modules = "bench/e2e/node_modules";
const exceptionFiles = ["bench/e2e/protocol/exceptions.txt", "bench/e2e/protocol/absent.txt"];
const read = (path) => readFileSync(join(root, path), "utf8");

const packages = ["livekit-protocol", "livekit-server-sdk"].map((name) => JSON.parse(read(`${modules}/${name}/package.json`)));
const problems = [
  ...outdated(packages, (name) => execFileSync("npm", ["view", `${name}@latest`, "version"], { encoding: "utf8" }).trim()),
  ...compare({
    ours: describeOurs(root),
    theirs: await describeTheirs(join(root, modules)),
    exceptions: exceptionFiles.map(read).join("\n"),
    implemented: implementedFields(root),
    unimplemented: read("node/api/unimplemented.go"),
    differencesPage: read("docs/differences.md"),
  }),
];
if (problems.length > 0) {
  console.error(`${problems.join("\n")}\n\nCorrect proto/livekit. List a deliberate omission or addition in ${exceptionFiles.join(" or ")}.`);
  process.exit(1);
}
console.log(`proto/livekit matches ${packages.map(({ name, version }) => `${name} ${version}`).join(" and ")}`);
