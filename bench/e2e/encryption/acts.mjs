// The acts of end-to-end encryption. They need a binary that was built after make effects.
import cost from "./cost.mjs";
import faults from "./faults.mjs";
import lifecycle from "./lifecycle.mjs";
import screens from "./screens.mjs";
import suites from "./suites.mjs";

export default [suites, ...lifecycle, faults, screens, cost];
