// Real identity providers, co-organisers and user administration.
import administration from "./administration.mjs";

/** @type {import("../../lib/groups.mjs").Act[]} */
export default [...administration];
