// @ts-check
// A dialog that takes most of the window. Its title and its footer stay in view while the rest scrolls.
import { t } from "../../../web/page/i18n.js";
import { openDialog } from "../../../web/page/ui/dialogs.js";
import { h } from "../../../web/page/ui/elements.js";
import { box, iconButton } from "../../../web/page/ui/widgets.js";

/** @import { Child } from "../../../web/page/ui/elements.js" */

/**
 * @param {string} title
 * @param {string} id
 * @param {(dialog: import("../../../web/page/ui/dialogs.js").Dialog) => {body: Child, footer?: Child}} view
 */
export const openWideDialog = (title, id, view) => openDialog(title, (dialog) => {
  const { body, footer } = view(dialog);
  return [
    iconButton("close", t("close"), { id: `${id}-close`, onclick: dialog.close }),
    // The tabindex lets a keyboard scroll it if it has no controls.
    h("div", { class: "content stack", tabindex: 0, role: "group", "aria-label": title }, body),
    footer && box("footer", footer),
  ];
}, { id, class: "sheet wide activity", "data-focus-fallback": `${id}-close` });
