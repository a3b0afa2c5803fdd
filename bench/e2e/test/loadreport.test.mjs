// The charts of the load report, without a document.
import assert from "node:assert/strict";
import { test } from "node:test";
import { capacityView } from "../../load/report/page/capacity.js";
import { distributionView } from "../../load/report/page/distribution.js";
import { timelineView } from "../../load/report/page/timeline.js";

/** @import { Child, View } from "../../../node/web/page/ui/elements.js" */

/** @type {(child: Child) => (View | string)[]} the elements and texts in a child, in document order */
function nodesOf(child) {
  if (Array.isArray(child)) return child.flatMap(nodesOf);
  if (!child) return [];
  if (child.view) return nodesOf(child.view());
  return [child, ...nodesOf(child.children)];
}

/** @type {(child: Child) => string} */
const textOf = (child) => nodesOf(child).filter((node) => typeof node === "string").join("");

/** @type {(view: () => Child, tag: string) => View[]} */
const all = (view, tag) => nodesOf(view()).filter((node) => node.tag === tag);

/** @type {(view: () => Child) => string[]} */
const lines = (view) => all(view, "path").map(({ props }) => props.d).filter((d) => d !== "M0 8H20");

/** @type {(view: () => Child) => View["props"]} */
const slider = (view) => all(view, "input")[0].props;

/** @param {number} length in seconds, of which the second one has no packets */
const run = (length) => timelineView({
  seconds: Array.from({ length }, (_, i) => ({
    time_ms: 1000 * (i + 1), duration_ms: 1000, received: 1000 * i, lost: 2, participants: 4, frozen: 0,
    ...(i !== 1 && { p50: 1, p95: 2, p99: 4 }),
  })),
  marks: [{ at: 1500, text: "cut paris-lyon" }],
});

test("the slider reads out the fault and every value of its second", () => {
  const view = run(4);
  slider(view).oninput({ target: { valueAsNumber: 1 } });
  assert.equal(slider(view)["aria-valuetext"], "1 s, cut paris-lyon. Latency: median –, p95 –, p99 –. " +
    "Packets: received 1,000, lost 2. Participants: connected 4, frozen videos 0");
  assert.equal(lines(view)[0], "M0 75H25M50 75H75V75H100", "the line is interrupted");
});

test("hiding a series fits the axis to the others", () => {
  const view = run(1);
  all(view, "label").find((label) => textOf(label) === "p99 ").children[0].props.onchange();
  assert.deepEqual(lines(view).slice(0, 3), ["M0 50H100", "M0 0H100", ""]);
});

test("zooming keeps the cursor on its second, and stays within the run", () => {
  const view = run(100);
  /** @param {string} name */
  function press(name) {
    all(view, "button").find((button) => textOf(button) === name).props.onclick();
    return [textOf(all(view, "b")), slider(view).value, slider(view).max, all(view, "text").some((t) => textOf(t).startsWith("cut"))];
  }
  slider(view).oninput({ target: { valueAsNumber: 80 } });
  assert.deepEqual(press("Zoom in"), ["At 80 s", 30, 49, false]);
  assert.deepEqual(press("Zoom in"), ["At 80 s", 12, 24, false]);
  assert.deepEqual(press("Show all"), ["At 80 s", 80, 99, true]);
  assert.deepEqual(press("Zoom out"), ["At 80 s", 80, 99, true]);
});

test("a logarithmic axis covers whole powers of ten, and puts 0 on the lowest", () => {
  const view = distributionView({ nines: [0, 2, 4], curves: [{ name: "join time", values: [0, 1, 70] }] });
  assert.deepEqual(lines(view), ["M0 100L50 50L100 3.9"]);
  assert.equal(slider(view)["aria-valuetext"], "99%. Duration: join time 1 ms");
});

test("a report without measurements says so", () => {
  for (const view of [timelineView({}), distributionView({ nines: [0, 4] }), capacityView({ steps: null })]) {
    assert.equal(textOf(view()), "Nothing was measured.");
  }
});
