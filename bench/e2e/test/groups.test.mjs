import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { groupOf, groups } from "../lib/groups.mjs";

const read = (name) => readFileSync(new URL(`../../../${name}`, import.meta.url), "utf8");

test("an act belongs to the first group that matches, and must have one", () => {
  assert.equal(groupOf("service-failover"), "gate");
  assert.equal(groupOf("service-other"), "service");
  assert.throws(() => groupOf("turnip"), /in no group/);
});

test("a job runs every group", () => {
  const jobs = [".ci/run", ".ci/acceptance", "Makefile"].map(read).join("\n");
  for (const group of Object.keys(groups)) assert.ok(new RegExp(`(browser_cases|--group) ${group}\\b`).test(jobs), group);
});
