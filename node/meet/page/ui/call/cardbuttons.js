// @ts-check
// The buttons of the cards that the service shows above the tiles.
import { openPanel } from "../../../../web/page/state/extension.js";
import { actionButton, button } from "../../../../web/page/ui/widgets.js";

/** @import { CallStore } from "../../../../web/page/state/extension.js" */
/** @import { Feedback } from "../../../../web/page/state/feedback.js" */
/** @import { View } from "../../../../web/page/ui/elements.js" */
/** @import { ButtonProps } from "../../../../web/page/ui/widgets.js" */

/**
 * A button that opens a panel.
 * @param {CallStore} call
 * @param {string} panel
 * @param {string} label
 * @param {ButtonProps} props
 */
export const panelButton = (call, panel, label, props) => button(label, props, () => call.update(openPanel, panel));

/**
 * An actionButton whose feedback is in a panel, which opens to show an error.
 * @param {{call: CallStore, feedback: Feedback}} owner
 * @param {string} panel
 * @param {string} label
 * @param {ButtonProps} props
 * @param {() => Promise<unknown>} action
 */
export const cardAction = ({ call, feedback }, panel, label, props, action) =>
  actionButton(feedback, label, props, () => action().catch((err) => {
    call.update(openPanel, panel);
    throw err;
  }));

/**
 * Makes a button the main control of its card.
 * @param {string} label
 * @param {View} control
 * @returns {import("../../../../web/page/ui/extension.js").Card["answer"]}
 */
export const answerOf = (label, { props }) =>
  ({ label, run: () => props.onclick?.(undefined), subject: String(props["data-subject"] ?? "") });
