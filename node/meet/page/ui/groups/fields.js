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

/** @param {Props} props */
export const returnSwitch = (props) =>
  choice({ type: "checkbox", role: "switch", ...props }, t("groupsMayReturn"), t("groupsMayReturnHint"));

/** @type {Record<string, string>} the key of each field's label */
const LABELS = { choose: "groups_choose", may_return: "groupsMayReturn", minutes: "groupsMinutes" };

/**
 * Says what another host has made of a field of the plan.
 * @param {string} name
 * @param {boolean | string | string[]} value a list describes the groups
 */
export function describeField(name, value) {
  const text = Array.isArray(value) ? value.join("; ") || t("groupsNone")
    : typeof value === "boolean" ? t(value ? "groupsSwitchedOn" : "groupsSwitchedOff") : value || t("groupsNoTimer");
  return t("actionOn", { action: t(LABELS[name] ?? "groups"), name: text });
}
