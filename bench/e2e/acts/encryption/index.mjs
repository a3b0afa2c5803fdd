// The acts of end-to-end encryption. They need a binary that was built after make effects.
import cost from "./cost.mjs";
import crowd from "./crowd.mjs";
import faults from "./faults.mjs";
import kems from "./kems.mjs";
import lifecycle from "./lifecycle.mjs";
import removalAndLock from "./removal-and-lock.mjs";
import screens from "./screens.mjs";
import unsignalled from "./unsignalled.mjs";

/** @type {import("../../lib/groups.mjs").Act[]} */
export default [kems, unsignalled, ...lifecycle, removalAndLock, faults, screens, cost, crowd];
