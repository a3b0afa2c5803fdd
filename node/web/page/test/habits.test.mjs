// The page's decisions about clicks.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ClickGuard } from "../ui/clickguard.js";

const HERE = { x: 100, y: 100 }, THERE = { x: 300, y: 100 };

test("a double click or a double tap acts once, unless the control is made for repetition", () => {
  const clicks = (more, ...series) => {
    const guard = new ClickGuard();
    return series.map(([now, count, point = HERE]) => guard.allows(point, { control: "a", count, ...more }, now));
  };
  assert.deepEqual(clicks({}, [0, 1], [200, 2], [400, 3], [1500, 1]), [true, false, false, true]);
  assert.deepEqual(clicks({ repeatable: true }, [0, 1], [200, 2]), [true, true]);
  assert.deepEqual(clicks({ touch: true }, [0, 1], [200, 1], [300, 1, THERE], [900, 1, THERE]),
    [true, false, true, true]);
});

test("a control that has just slid under a resting mouse takes no click", () => {
  const click = (before, point, now) => {
    const guard = new ClickGuard();
    guard.see(HERE, before, 0);
    guard.see(HERE, "Lise", 1000);
    return guard.allows(point, { control: "Lise", count: 1 }, now);
  };
  assert.equal(click("Karim", HERE, 1200), false);
  assert.deepEqual([click("Karim", HERE, 1500), click("Karim", THERE, 1200), click("Lise", HERE, 1200)],
    [true, true, true]);
});

test("a control that the user has scrolled under the mouse takes a click at once", () => {
  const guard = new ClickGuard();
  guard.see(HERE, "Karim", 0);
  guard.scrolled(1000);
  for (const [control, now] of [["Karim", 1010], ["Lise", 1110], ["Anna", 1210]]) guard.see(HERE, control, now);
  assert.equal(guard.allows(HERE, { control: "Anna", count: 1 }, 1300), true);
  assert.equal(guard.allows(HERE, { control: "Paul", count: 1 }, 2000), false);
});
