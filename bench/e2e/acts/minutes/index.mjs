// Minutes from the installed speech engine and language model.
import installedMinutes from "./installed-minutes.mjs";

/** @type {import("../../lib/groups.mjs").Act[]} */
export default [installedMinutes];
