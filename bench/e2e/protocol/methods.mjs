// Finds the methods of the server API in the Go source. The API has no service descriptors, because each feature
// registers its methods by name.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";

/**
 * @param {string} root of the repository
 * @returns {string[]} such as "RoomService/CreateRoom"
 */
export function registeredMethods(root) {
  const grep = ["grep", "-hF", "NewMethod(", "--", "node/*.go", ":!*_test.go"];
  const registrations = execFileSync("git", grep, { cwd: root, encoding: "utf8" });
  // The methods that a node also calls itself are registered under a constant.
  const constants = readFileSync(join(root, "node/api/local.go"), "utf8").matchAll(/(\w+) += Route\[.+\]\(\s*"(.+)"/g);
  const byConstant = [...constants].filter(([, constant]) => registrations.includes(`string(api.${constant})`));
  return [...byConstant.map((match) => match[2]), ...[...registrations.matchAll(/"(\w+\/\w+)"/g)].map((m) => m[1])];
}
