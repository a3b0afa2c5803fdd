// @ts-check
// The card on which a host prepares groups before the meeting.
import { element } from "../../../web/page/dom.js";
import { t } from "../../../web/page/i18n.js";
import { Feedback, box, button, choice, field, heading, hint } from "../widgets.js";
import { defaultName, minutesInput, nameInput } from "./fields.js";
import { GROUP_LIMIT } from "./layout.js";

/** Finds the addresses in a list as a mail program or a spreadsheet copies it. */
const ADDRESS = /[^\s,;<>"()]+@[^\s,;<>"()]+/g;

/** @param {import("../state/context.js").MeetingContext} context */
export async function planCard({ client, session }) {
  /** @type {import("./groups.js").View} */
  const { plan } = await client.request("GET", "/groups?people");
  const feedback = new Feedback(), list = box("stack tight");
  /** @type {Set<{name: HTMLInputElement, members: HTMLTextAreaElement}>} */
  const rows = new Set();
  const add = button(t("groupsAdd"), { id: "plan-add", icon: "add", className: "small" }, () => {
    if (rows.size < GROUP_LIMIT) addRow(defaultName(rows.size + 1), []).focus();
    else feedback.error(t("error_groups_too_large"));
  });

  /**
   * @param {string} title
   * @param {import("./layout.js").Member[]} people
   */
  function addRow(title, people) {
    const label = t("groupsMembers"), value = people.map(({ email }) => email).join("\n");
    const name = nameInput(rows.size, title);
    const members = element("textarea", { value, rows: 2, placeholder: label, ariaLabel: label });
    members.hidden = !session.provider; // only those who sign in can be recognised
    const row = { name, members }, ariaLabel = t("actionOn", { action: t("delete"), name: title });
    const remove = button("", { icon: "trash", className: "plain caution", ariaLabel }, () => {
      rows.delete(row);
      root.remove();
      add.focus();
    });
    const root = list.appendChild(box("part stack tight", box("field", box("row", name, remove)), members));
    rows.add(row);
    return name;
  }

  const minutes = minutesInput("plan-minutes", plan?.minutes);
  const choose = element("input", { type: "checkbox", role: "switch", checked: Boolean(plan?.choose) });
  async function save() {
    const groups = [...rows].map((row) => ({ name: row.name.value, members: row.members.value.match(ADDRESS) ?? [] }));
    const body = { groups, choose: choose.checked, minutes: Number(minutes.value) };
    const { saved, unknown } = await client.post("/groups/plan", body);
    if (saved) feedback.confirm(t("saved"));
    else feedback.error(t("groupsUnknown", { addresses: unknown.join(", ") }));
  }
  for (const { name, members } of plan?.groups ?? []) addRow(name, members);
  return box("card stack", heading("h2", t("groups")), hint(t("groupsPlanHint")), feedback.form(save,
    list, box("row", add), choice(choose, t("groups_choose"), ""), field(t("groupsMinutes"), minutes), feedback.root,
    box("row", button(t("save"), { id: "plan-save", className: "tonal" }))));
}
