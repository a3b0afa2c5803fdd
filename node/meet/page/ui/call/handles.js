// @ts-check
// What the views of a feature in the call are given: its loop, the call, and the feedback of its panel.
import { Feedback } from "../../../../web/page/state/feedback.js";

/** @import { CallStore } from "../../../../web/page/state/extension.js" */
/** @import { ServiceLoop } from "../../state/loop/loop.js" */

/**
 * @template {import("../../state/loop/tasks.js").Base<any>} State
 * @typedef {{loop: ServiceLoop<State>, call: CallStore, feedback: Feedback}} Handle
 */

/**
 * @typedef {Handle<import("../../state/moderation.js").State>} Moderation
 * @typedef {Handle<import("../../state/groups/groups.js").State>} Groups
 */

/**
 * @template {import("../../state/loop/tasks.js").Base<any>} State
 * @param {ServiceLoop<State>} loop
 * @param {CallStore} call
 * @returns {Handle<State>}
 */
export const handleOf = (loop, call) => ({ loop, call, feedback: new Feedback() });
