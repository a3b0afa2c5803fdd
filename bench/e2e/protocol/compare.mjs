// Compares two descriptions (descriptions.mjs), and decides which differences exceptions.txt may excuse.
import { parentOf } from "./descriptions.mjs";

/** The messages that clients and agent workers send. */
const CLIENT_MESSAGES = ["SignalRequest", "WrappedJoinRequest", "JoinRequest", "DataPacket", "WorkerMessage"].map((name) => `livekit.${name}`);

const isMember = ({ text }) => !["message", "enum", "service"].includes(text);
const shortName = (name) => name.slice(name.lastIndexOf(".") + 1);

/** Returns the given types, and all types that they contain. */
function reachable(description, types) {
  const fields = Map.groupBy(description, ([name]) => parentOf(name));
  const found = new Set(types);
  for (const name of found) {
    for (const [, { type }] of fields.get(name) ?? []) if (type) found.add(type);
  }
  return found;
}

/** Returns a map from name to kind and detail. A type that only one side has counts once. */
function differences(ours, theirs) {
  const found = new Map();
  for (const [kind, one, other] of [["added", ours, theirs], ["omitted", theirs, ours]]) {
    for (const [name, entry] of one) {
      if (!other.has(name) && (!isMember(entry) || other.has(parentOf(name)))) found.set(name, { kind, detail: entry.text });
    }
  }
  for (const [name, { text }] of ours) {
    if (theirs.has(name) && theirs.get(name).text !== text) {
      found.set(name, { kind: "differs", detail: `ours: ${text}; LiveKit's: ${theirs.get(name).text}` });
    }
  }
  return found;
}

/** Returns a function that says why something of LiveKit's may not be omitted, or undefined if it may. */
function omissionRules({ ours, theirs, implemented, unimplemented, differencesPage }) {
  const fromClients = reachable(ours, CLIENT_MESSAGES);
  const inRequests = new Set([...implemented].flatMap((name) => [parentOf(name), ours.get(name)?.type]));
  // The request of a refused method is never inspected.
  const isServed = (type) => type.endsWith("Request") && !fromClients.has(type) && !unimplemented.includes(`[${type}]`);
  return (name) => {
    const entry = theirs.get(name), owner = parentOf(name);
    if (entry.text === "method") return "implement it, or add it to refusedMethods in node/api/unimplemented.go";
    if (entry.text === "service" && !unimplemented.includes(`"${shortName(name)}":`)) return "implement it, or add it to refusedServices in node/api/unimplemented.go";
    if (!isMember(entry)) return undefined;
    if (inRequests.has(owner) || isServed(owner)) return "a request would lose it; declare it, and implement it or add it to gaps in node/api/unimplemented.go";
    if (fromClients.has(owner) && !new RegExp(`[\`.]${shortName(name)}\``).test(differencesPage)) return "a client may send it; implement it, or name it in docs/differences.md";
    return undefined;
  };
}

function parseExceptions(text) {
  const lines = text.split("\n").map((line) => line.replace(/#.*/, "").trim()).filter(Boolean);
  return lines.map((line) => line.split(/\s+/));
}

/**
 * Returns one line for each difference that is not excused, and for each exception that excuses nothing.
 * @param {object} input
 * @param {Map<string, object>} input.ours
 * @param {Map<string, object>} input.theirs
 * @param {string} input.exceptions the text of exceptions.txt and absent.txt
 * @param {Set<string>} input.implemented the result of implementedFields
 * @param {string} input.unimplemented the text of node/api/unimplemented.go
 * @param {string} input.differencesPage the text of docs/differences.md
 */
export function compare(input) {
  const { ours, theirs } = input;
  const open = differences(ours, theirs), objection = omissionRules(input);
  const usedFiles = new Set([...theirs].filter(([name]) => ours.has(name)).map(([, { file }]) => file));
  const problems = [], absentTypes = [];

  for (const [kind, pattern] of parseExceptions(input.exceptions)) {
    const covers = (name, difference) => {
      if (kind === "unused") return theirs.get(name)?.file === pattern && !usedFiles.has(pattern);
      return kind !== "differs" && difference.kind === kind && (pattern.endsWith(".*") ? parentOf(name) === parentOf(pattern) : name === pattern);
    };
    const excused = [...open].filter((entry) => covers(...entry)).map(([name]) => name);
    if (excused.length === 0) problems.push(`stale exception: ${kind} ${pattern}`);
    for (const name of excused) {
      open.delete(name);
      if (kind !== "omitted") continue;
      if (objection(name)) problems.push(`may not be omitted: ${name}  # ${objection(name)}`);
      absentTypes.push(theirs.get(name).type ?? name);
    }
  }
  // A type that is only missing because an omitted field or message contains it needs no exception of its own.
  const absent = new Map([...theirs].filter(([name]) => !ours.has(parentOf(name))));
  for (const name of reachable(absent, absentTypes)) if (!ours.has(name)) open.delete(name);
  for (const [name, { kind, detail }] of open) problems.push(`${kind} ${name}  # ${detail}${theirs.get(name)?.file ? ` in ${theirs.get(name).file}` : ""}`);
  return problems.sort();
}

/**
 * Returns one line for each package of which a newer release is published.
 * @param {{name: string, version: string}[]} installed
 * @param {(name: string) => string} latest
 */
export function outdated(installed, latest) {
  return installed.map(({ name, version }) => [name, version, latest(name)]).filter(([, version, newest]) => version !== newest)
    .map(([name, version, newest]) => `outdated: ${name} ${version}  # update bench/e2e/package.json to ${newest}`);
}
