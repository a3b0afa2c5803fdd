// @ts-check
// The form fields that the plan, the planner and the board share.
import { t } from "../../../../web/page/i18n.js";
import { h } from "../../../../web/page/ui/elements.js";
import { choice } from "../../../../web/page/ui/widgets.js";
import { MINUTES_LIMIT, NAME_LIMIT } from "../../state/groups/layout.js";

/** @import { Props } from "../../../../web/page/ui/elements.js" */

/**
 * An input that stays empty for "no timer".
 * @param {Props} props
 */
export const minutesInput = (props) =>
  h("input", { type: "number", min: 1, max: MINUTES_LIMIT, placeholder: t("groupsNoTimer"), ...props });

/**
 * @param {number} index of the group
 * @param {Props} props
 */
export const nameInput = (index, props) => h("input", {
  required: true, maxlength: NAME_LIMIT, autocomplete: "off", "aria-label": t("groupName", { n: index + 1 }), ...props,
});

/**
 * @param {string} id
 * @param {boolean} checked
 * @param {(on: boolean) => unknown} set
 */
export const returnSwitch = (id, checked, set) =>
  choice({ id, type: "checkbox", role: "switch", checked, onchange: ({ target }) => set(target.checked) },
    t("groupsMayReturn"), t("groupsMayReturnHint"));
