// Describes proto/livekit, and LiveKit's protocol as its npm packages publish it.
//
// A description maps the full name of each message, field, enum, enum value, service or method to an entry:
//   text    must be equal on both sides
//   type    is the full name of a field's message or enum
//   file    is the file that declares one of LiveKit's messages or enums, such as livekit_rtc
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { createDescriptorSet, createRegistryFromDescriptors, proto3, ScalarType } from "@bufbuild/protobuf";

import { registeredMethods } from "./methods.mjs";

function describeType(type) {
  return type.kind === "scalar" ? ScalarType[type.T].toLowerCase() : type.T.typeName;
}

function describeField(field) {
  const type = field.kind === "map" ? `map<${ScalarType[field.K].toLowerCase()}, ${describeType(field.V)}>` : describeType(field);
  const label = field.repeated ? "repeated " : field.opt ? "optional " : "";
  return `${label}${type} = ${field.no}, JSON name ${field.jsonName}${field.oneof ? `, oneof ${field.oneof.name}` : ""}`;
}

function describe(description, type, file) {
  if (!type.typeName.startsWith("livekit.")) return;
  description.set(type.typeName, { text: type.fields ? "message" : "enum", file });
  for (const value of type.values ?? []) description.set(`${type.typeName}.${value.name}`, { text: `= ${value.no}` });
  for (const field of type.fields?.list() ?? []) {
    description.set(`${type.typeName}.${field.name}`, { text: describeField(field), type: (field.V ?? field).T.typeName });
  }
}

function describeMethod(description, service, method) {
  description.set(`livekit.${service}`, { text: "service" }).set(`livekit.${service}.${method}`, { text: "method" });
}

function compileOurProtos(root) {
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

/** @param {string} root of the repository */
export function describeOurs(root) {
  const description = new Map();
  const set = compileOurProtos(root);
  const registry = createRegistryFromDescriptors(set);
  for (const name of set.messages.keys()) describe(description, registry.findMessage(name));
  for (const name of set.enums.keys()) describe(description, registry.findEnum(name));
  for (const name of registeredMethods(root)) describeMethod(description, ...name.split("/"));
  return description;
}

/** @param {string} modules the directory node_modules */
export async function describeTheirs(modules) {
  const description = new Map();
  const generated = join(modules, "livekit-protocol/src/gen");
  for (const file of readdirSync(generated, { recursive: true }).filter((name) => name.endsWith("_pb.js"))) {
    for (const type of Object.values(await import(join(generated, file)))) {
      describe(description, type.typeName ? type : proto3.getEnumType(type), file.replace("_pb.js", ""));
    }
  }
  // The npm package has no service descriptors either, so the methods come from the SDK's clients. A method that the
  // SDK does not call shows as its request message.
  const clients = join(modules, "livekit-server-sdk/src");
  for (const file of readdirSync(clients).filter((name) => name.endsWith("Client.ts"))) {
    const source = readFileSync(join(clients, file), "utf8");
    const service = source.match(/const svc = '(\w+)'/)?.[1];
    const methods = [...source.matchAll(/\bsvc,\s*'(\w+)'/g)];
    if (!service || methods.length === 0) throw new Error(`found no methods in the SDK's ${file}; adapt descriptions.mjs to it`);
    for (const [, method] of methods) describeMethod(description, service, method);
  }
  return description;
}

/**
 * Returns the full names of the request fields and enum values that nodes implement.
 * @param {string} root of the repository
 */
export function implementedFields(root) {
  const lines = readFileSync(join(root, "node/api/testdata/implemented.txt"), "utf8").matchAll(/^([\w.]+):(.*)/gm);
  return new Set([...lines].flatMap(([, owner, names]) => names.trim().split(/\s+/).map((name) => `livekit.${owner}.${name}`)));
}

/** Returns the name of the message, enum or service that a name belongs to. */
export const parentOf = (name) => name.slice(0, name.lastIndexOf("."));
