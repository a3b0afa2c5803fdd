// The installations of LiveKit's native SDKs, which are too large to install for every group.
import { existsSync } from "node:fs";
import { Failure, Skip } from "./check.mjs";
import { file } from "./site.mjs";

// A failure in CI, because a skipped case would check nothing there.
function installed(path, advice) {
  if (!existsSync(file(path))) throw new (process.env.CI ? Failure : Skip)(`${path} is missing: ${advice}`);
  return file(path);
}

/**
 * @param {"agents" | "newest"} release livekit-agents with the SDKs that it pins, or the newest livekit and livekit-api
 * @returns {string} the path of the interpreter that has these packages
 */
export function python(release) {
  const venv = { agents: "venv", newest: "sdk/newest/venv" }[release];
  return installed(`${venv}/bin/python`, "install python3 and python3-venv, then run make python-sdks");
}

/** @returns {string} the path of the participant with the SDK for Node.js */
export function nodeParticipant() {
  installed("sdk/node/node_modules", "run make node-sdk");
  return file("sdk/node/participant.mjs");
}
