// Large files in the chat.
import largeFile from "./large-file.mjs";

/** @type {import("../../lib/groups.mjs").Act[]} */
export default [largeFile];
