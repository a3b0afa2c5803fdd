// Compares proto/livekit with the descriptors in LiveKit's npm package, and the API's methods with those that LiveKit's
// server SDK calls. Run `make protocol-test`. To move to a newer protocol, update both packages in package.json.
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { createDescriptorSet, createRegistryFromDescriptors, proto3, ScalarType } from "@bufbuild/protobuf";

import { registeredMethods } from "./methods.mjs";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const modules = join(root, "bench/e2e/node_modules");
const exceptionsFile = "bench/e2e/protocol/exceptions.txt";

// A description maps the full name of each message, field, enum, enum value or method to a text that must be equal on
// both sides.

function describeType(type) {
  return type.kind === "scalar" ? ScalarType[type.T].toLowerCase() : type.T.typeName;
}

function describeField(field) {
  const type = field.kind === "map" ? `map<${ScalarType[field.K].toLowerCase()}, ${describeType(field.V)}>` : describeType(field);
  const label = field.repeated ? "repeated " : field.opt ? "optional " : "";
  return `${label}${type} = ${field.no}, JSON name ${field.jsonName}${field.oneof ? `, oneof ${field.oneof.name}` : ""}`;
}

/** Adds a message or enum, and every type of LiveKit's that it refers to. */
function describe(description, type) {
  if (!type.typeName.startsWith("livekit.") || description.has(type.typeName)) return;
  description.set(type.typeName, type.fields ? "message" : "enum");
  for (const value of type.values ?? []) description.set(`${type.typeName}.${value.name}`, `= ${value.no}`);
  for (const field of type.fields?.list() ?? []) {
    description.set(`${type.typeName}.${field.name}`, describeField(field));
    const inner = field.V ?? field;
    if (inner.kind !== "scalar") describe(description, inner.T);
  }
}

function compileOurProtos() {
  const directory = mkdtempSync(join(tmpdir(), "maille-protocol-"));
  try {
    const out = join(directory, "descriptors");
    const files = readdirSync(join(root, "proto/livekit")).filter((name) => name.endsWith(".proto"));
    execFileSync("protoc", ["-I.", "--include_imports", `--descriptor_set_out=${out}`, ...files.map((name) => `livekit/${name}`)], {
      cwd: join(root, "proto"),
    });
    return createDescriptorSet(readFileSync(out));
  } finally {
    rmSync(directory, { recursive: true });
  }
}

function describeOurs() {
  const description = new Map();
  const set = compileOurProtos();
  const registry = createRegistryFromDescriptors(set);
  for (const name of set.messages.keys()) describe(description, registry.findMessage(name));
  for (const name of set.enums.keys()) describe(description, registry.findEnum(name));
  for (const [service, method] of registeredMethods(root).map((name) => name.split("/"))) {
    description.set(`livekit.${service}`, "service").set(`livekit.${service}.${method}`, "method");
  }
  return description;
}

async function describeTheirs() {
  const description = new Map();
  const generated = join(modules, "livekit-protocol/src/gen");
  for (const file of readdirSync(generated).filter((name) => name.endsWith("_pb.js"))) {
    for (const type of Object.values(await import(join(generated, file)))) {
      describe(description, type.typeName ? type : proto3.getEnumType(type));
    }
  }
  // The npm package has no service descriptors either, so the methods come from the SDK's clients.
  const clients = join(modules, "livekit-server-sdk/src");
  for (const file of readdirSync(clients).filter((name) => name.endsWith("Client.ts"))) {
    const source = readFileSync(join(clients, file), "utf8");
    const service = source.match(/const svc = '(\w+)'/)?.[1];
    for (const [, method] of source.matchAll(/\bsvc,\s*'(\w+)'/g)) {
      description.set(`livekit.${service}`, "service").set(`livekit.${service}.${method}`, "method");
    }
  }
  return description;
}

/** Returns the differences as a map from name to [kind, detail]. A type that only one side has counts once. */
function compare(ours, theirs) {
  const differences = new Map();
  const parent = (name) => name.slice(0, name.lastIndexOf("."));
  const isMember = (text) => !["message", "enum", "service"].includes(text);
  for (const [name, text] of ours) {
    if (theirs.has(name)) {
      if (theirs.get(name) !== text) differences.set(name, ["differs", `ours: ${text}; LiveKit's: ${theirs.get(name)}`]);
    } else if (!isMember(text) || theirs.has(parent(name))) {
      differences.set(name, ["added", text]);
    }
  }
  for (const [name, text] of theirs) {
    if (!ours.has(name) && isMember(text) && ours.has(parent(name))) differences.set(name, ["omitted", text]);
  }
  return differences;
}

const differences = compare(describeOurs(), await describeTheirs());
const problems = [];
for (const line of readFileSync(join(root, exceptionsFile), "utf8").split("\n")) {
  const [kind, name] = line.replace(/#.*/, "").trim().split(/\s+/);
  if (!kind) continue;
  const covers = (other) => (name.endsWith(".*") ? other.startsWith(name.slice(0, -1)) : other === name);
  const excused = [...differences].filter(([other, [found]]) => found === kind && kind !== "differs" && covers(other));
  for (const [other] of excused) differences.delete(other);
  if (excused.length === 0) problems.push(`stale exception: ${kind} ${name}`);
}
for (const [name, [kind, detail]] of differences) problems.push(`${kind} ${name}  # ${detail}`);
if (problems.length > 0) {
  console.error(`${problems.sort().join("\n")}\n\nCorrect proto/livekit. List a deliberate omission or addition in ${exceptionsFile}.`);
  process.exit(1);
}
console.log("proto/livekit matches LiveKit's protocol");
