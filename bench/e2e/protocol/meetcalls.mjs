// Finds what La Suite Meet's Python code asks of LiveKit's server API, and compares it with what nodes implement. It
// matches patterns and follows no variables: a message that is built from a dictionary counts as having every field whose
// name is a dictionary key in a file that imports LiveKit's SDK.
import { parentOf } from "./descriptions.mjs";

/** The services, by their attribute of the SDK's client. */
const SERVICES = { room: "RoomService", egress: "Egress", ingress: "Ingress", sip: "SIP", agent_dispatch: "AgentDispatchService" };
/** The classes of livekit.api that are not messages. */
const HELPERS = ["AccessToken", "LiveKitAPI", "TokenVerifier", "TwirpError", "TwirpErrorCode", "WebhookReceiver"];
/** The claims that AccessToken's methods set, where the names differ. */
const CLAIMS = { grants: "video", sipGrants: "sip", identity: "sub", ttl: "exp" };

const all = (text, pattern) => [...text.matchAll(pattern)];
const camelCase = (name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase());
/** The SDK has most SIP methods with and without "sip" in their name. */
const methodKey = (name) => name.toLowerCase().replace(/_|sip/g, "");

/** Removes comments and docstrings, and empties the strings that are more than one word. */
function stripped(source) {
  const token = /#.*|"""[^]*?"""|'''[^]*?'''|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'/g;
  return source.replace(token, (text) => (text[0] === "#" ? "" : /^.\w+.$/.test(text) ? `"${text.slice(1, -1)}"` : '""'));
}

/** Returns the arguments of the call whose parenthesis is at start, without what they have in brackets. */
function argumentsAt(code, start) {
  let depth = 0, text = "";
  for (const character of code.slice(start)) {
    if (")]}".includes(character) && --depth === 0) break;
    if (depth === 1) text += character;
    if ("([{".includes(character)) depth++;
  }
  return text.split(",").map((argument) => argument.trim());
}

/** Returns the uses of livekit.api and livekit.protocol: a name such as EgressStatus.EGRESS_ACTIVE, and any arguments. */
function references(code) {
  const importLine = /^\s*from livekit((?:\.api|\.protocol)[\w.]*)? import (\([^)]*\)|.*)/gm;
  const local = new Map();
  for (const [, module, list] of all(code, importLine)) {
    for (const [, name, alias] of all(list, /(\w+)(?: as (\w+))?/g)) {
      if (module || name === "api") local.set(alias ?? name, /^[A-Z]/.test(name) ? [name] : []);
    }
  }
  const body = code.replace(importLine, "");
  return all(body, /(?<![\w.])(\w+)((?:\.[A-Z]\w*)*)(\()?/g).filter(([, first]) => local.has(first)).map((match) => ({
    name: [...local.get(match[1]), ...match[2].split(".").slice(1)].join("."),
    args: match[3] ? argumentsAt(body, match.index + match[0].length - 1) : [],
  })).filter(({ name }) => name);
}

/** Returns pairs of a service's attribute and a method, both in snake case. */
function calls(code) {
  const assigned = all(code, /(\w+) = [\w.]*(?:create_livekit_client|LiveKitAPI)\(|LiveKitAPI\(.*\) as (\w+)/g);
  const client = `\\b(?:${["lkapi", ...assigned.map((match) => match[1] ?? match[2])].join("|")})\\._?(\\w+)`;
  const direct = all(code, new RegExp(`${client}\\.(\\w+)\\(`, "g")).map(([, service, method]) => [service, method]);
  const names = all(code, /"((?:start|stop|create|update|delete|list|get)_\w+)"/g).map(([, name]) => name);
  const byName = all(code, new RegExp(`getattr\\(${client}`, "g")).flatMap(([, service]) => names.map((name) => [service, name]));
  return [...direct, ...byName];
}

function* missingMethods(code, { ours, refusedMethods }) {
  for (const [attribute, method] of calls(code)) {
    const service = SERVICES[attribute];
    const served = [...ours.keys()].filter((name) => parentOf(name) === `livekit.${service}`).map((name) => name.split(".")[2])
      .filter((name) => !refusedMethods.includes(`${service}/${name}`));
    if (!served.some((name) => methodKey(name) === methodKey(method))) yield `the method ${attribute}.${method}`;
  }
}

function* missingFields(code, dictionaryKeys, { ours, implemented, claims }) {
  const inRequests = new Set([...implemented].map(parentOf));
  for (const { name, args } of references(code)) {
    const keywords = args.map((argument) => argument.match(/^(\w+) ?=(?!=)/)?.[1]).filter(Boolean);
    const full = `livekit.${name.replace(/\.(Name|Value)$/, "")}`; // functions of every enum
    if (name === "VideoGrants" || name === "SIPGrants") {
      yield* keywords.filter((grant) => !claims.has(camelCase(grant))).map((grant) => `the grant ${grant}`);
    } else if (HELPERS.includes(name.split(".")[0])) {
      continue;
    } else if (!ours.has(full) || (inRequests.has(parentOf(full)) && ours.get(full).text.startsWith("=") && !implemented.has(full))) {
      yield name;
    } else {
      if (args.some((argument) => argument.startsWith("**"))) keywords.push(...dictionaryKeys.filter((key) => ours.has(`${full}.${key}`)));
      yield* keywords.filter((field) => !implemented.has(`${full}.${field}`)).map((field) => `the field ${name}.${field}`);
    }
  }
  if (code.includes("AccessToken(")) {
    const set = all(code, /\.with_(\w+)\(/g).map(([, name]) => camelCase(name));
    yield* set.filter((name) => !claims.has(CLAIMS[name] ?? name)).map((name) => `the claim ${name}`);
  }
}

function* missingEvents(sources, { recipe }) {
  const handlers = sources.flatMap(([, code]) => all(code, /_webhook_handlers = \{([^}]*)\}/g));
  const handled = handlers.flatMap(([, table]) => all(table, /"(\w+)":/g)).map(([, event]) => event);
  if (handled.length === 0) yield "found no webhook handlers; adapt meetcalls.mjs to Meet's new layout";
  // Without a filter, nodes send all events.
  for (const [, listed] of all(recipe, /^ +events: ([^#\n]*)/gm)) {
    yield* handled.filter((event) => !listed.match(/\w+/g).includes(event)).map((event) => `docs/visio.md omits the webhook event ${event}`);
  }
}

function* untestedVersions(versions, { tested }) {
  const numbers = (version) => version.match(/\d+/g).map(Number);
  for (const [name, version] of versions) {
    const ours = numbers(tested.get(name) ?? "0.0.0");
    if (numbers(version).map((n, i) => n - ours[i]).find(Boolean) > 0) yield `Meet uses ${name} ${version}, which is newer than the tested release`;
  }
}

/**
 * Returns one line for each thing that Meet uses and that nodes lack.
 * @param {object} meet
 * @param {[string, string][]} meet.sources the paths and texts of its Python files, without tests
 * @param {[string, string][]} meet.versions the names and versions of LiveKit's SDKs that it depends on
 * @param {object} maille
 * @param {Map<string, object>} maille.ours the result of describeOurs
 * @param {Set<string>} maille.implemented the result of implementedFields
 * @param {string[]} maille.refusedMethods such as "Egress/StartWebEgress"
 * @param {Set<string>} maille.claims the names of a token's claims and grants
 * @param {string} maille.recipe the text of docs/visio.md
 * @param {Map<string, string>} maille.tested the newest tested version of each SDK
 */
export function checkMeet(meet, maille) {
  const sources = meet.sources.map(([path, text]) => [path, stripped(text)]).filter(([, code]) => /livekit/i.test(code));
  const importers = sources.filter(([, code]) => /^\s*from livekit\b/m.test(code));
  const dictionaryKeys = importers.flatMap(([, code]) => all(code, /"(\w+)"(?::|\] =)/g)).map(([, key]) => key);
  const problems = sources.flatMap(([path, code]) => (
    [...missingMethods(code, maille), ...missingFields(code, dictionaryKeys, maille)].map((what) => `${path}: nodes do not implement ${what}`)
  ));
  if (!sources.some(([, code]) => calls(code).length > 0)) problems.push("found no API calls; adapt meetcalls.mjs to Meet's new layout");
  return [...new Set([...problems, ...missingEvents(sources, maille), ...untestedVersions(meet.versions, maille)])];
}
