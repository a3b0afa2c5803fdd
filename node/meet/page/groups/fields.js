// @ts-check
// The form fields that the plan, the planner and the board share.
import { element } from "../../../web/page/dom.js";
import { t } from "../../../web/page/i18n.js";
import { MINUTES_LIMIT, NAME_LIMIT } from "./layout.js";

/**
 * Returns an input that stays empty for "no timer".
 * @param {string} id
 * @param {number} [minutes]
 */
export const minutesInput = (id, minutes) => element("input", {
  id, type: "number", min: "1", max: String(MINUTES_LIMIT), value: String(minutes || ""),
  placeholder: t("groupsNoTimer"),
});

/**
 * @param {number} index
 * @param {string} value
 */
export const nameInput = (index, value) => element("input", {
  value, required: true, maxLength: NAME_LIMIT, autocomplete: "off", ariaLabel: t("groupName", { n: index + 1 }),
});

/** @param {number} n */
export const defaultName = (n) => t("groupNumber", { n });
