// The acts of end-to-end encryption. They need a binary that was built after make effects.
import cost from "./cost.mjs";
import crowd from "./crowd.mjs";
import faults from "./faults.mjs";
import hosts from "./hosts.mjs";
import lifecycle from "./lifecycle.mjs";
import screens from "./screens.mjs";
import suites from "./suites.mjs";
import unsignalled from "./unsignalled.mjs";

export default [suites, unsignalled, ...lifecycle, hosts, faults, screens, cost, crowd];
