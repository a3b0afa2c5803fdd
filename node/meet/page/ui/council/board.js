// @ts-check
// The chair's board: each member with how they attend, and the quorum. A vote of the members is opened from it.
import { number, t } from "../../../../web/page/i18n.js";
import { confirmed } from "../../../../web/page/ui/dialogs.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionButton, box, button, feedbackArea, hint, icon } from "../../../../web/page/ui/widgets.js";
import { describeMember, describeQuorum } from "../../state/council/describe.js";
import { openWideDialog } from "../widedialog.js";
import { editMember } from "./member.js";
import { editMembers } from "./members.js";
import { editRules } from "./rules.js";

/** @import { Child } from "../../../../web/page/ui/elements.js" */
/** @import { Council, Member, Status } from "../../state/council/council.js" */

/** @type {Record<Status, string>} Colour alone must not tell them apart. */
const SYMBOLS = { present: "done", represented: "proxy", absent: "close", not_taking_part: "minus" };

/**
 * @param {Council} council
 * @param {boolean} isHost only hosts change the list and the rules
 * @param {{title: string, footer: (close: () => void) => Child}} [vote] that is about to open
 */
export function openBoard(council, isHost, vote) {
  const dialog = openWideDialog(vote?.title ?? t("council"), "council", ({ close }) => {
    const { sitting: { members }, stale } = council.state;
    return {
      body: [
        feedbackArea(council.feedback),
        h("p", { class: ["alert", !stale && "quiet"], role: "status" }, stale && t("councilStale")),
        members.length > 0 ? [summary(council), tools(council, isHost, !vote), tiles(council, Boolean(vote))]
          : emptyBoard(council, isHost),
      ],
      footer: vote?.footer(close),
    };
  });
  council.watch(dialog.signal);
  return dialog;
}

/**
 * @param {Council} council
 * @param {boolean} isHost
 */
const emptyBoard = (council, isHost) => box("centred",
  h("span", { class: "emblem" }, icon("people")),
  h("p", {}, t("councilHint")),
  isHost ? box("row", setupButtons(council, "primary")) : hint(t("councilHostsOnly")));

/**
 * @param {Council} council
 * @param {string} look of the first button
 */
export const setupButtons = (council, look) => [
  button(t(council.state.sitting.members.length ? "membersEdit" : "membersPaste"),
    { id: "council-members", class: look }, () => editMembers(council)),
  button(t("rules"), { id: "council-rules", class: look === "primary" ? "" : look }, () => editRules(council)),
];

/** @param {Council} council */
function summary(council) {
  const { attendance, rules } = council.state.sitting, { quorate } = attendance;
  const shown = /** @type {Status[]} */ (Object.keys(SYMBOLS))
    .filter((status) => status !== "not_taking_part" || attendance[status] > 0);
  return box("row spread",
    h("ul", { class: "figures", role: "list" }, shown.map((status) => h("li", { key: status, class: status },
      icon(SYMBOLS[status]), t(`list_${status}`), " ", h("strong", {}, number(attendance[status], 0))))),
    h("p", { id: "quorum", class: ["verdict", quorate ? "adopted" : "no_quorum"], role: "status" },
      icon(quorate ? "done" : "warning"), describeQuorum(attendance, rules)));
}

/**
 * @param {Council} council
 * @param {boolean} isHost
 * @param {boolean} mayClear
 */
function tools(council, isHost, mayClear) {
  const { feedback, suggested, state: { marking, sitting: { others } } } = council;
  async function clear() {
    const agreed = await confirmed(t("sittingClearQuestion"), t("sittingClearHint"), t("sittingClear"));
    if (agreed) await council.endSitting();
  }
  return box("row",
    button(t("councilMark"), { id: "council-mark", class: "small", "aria-pressed": marking },
      () => council.set({ marking: !marking })),
    isHost && setupButtons(council, "small"),
    mayClear && actionButton(feedback, t("sittingClear"), { id: "council-clear", class: "small" }, clear),
    suggested.length > 0 && actionButton(feedback, t("councilAccept", { n: suggested.length }),
      { id: "council-accept", class: "small tonal" }, () => council.acceptSuggestions(suggested)),
    hint(marking ? t("councilMarkHint") : others.length > 0 ? t("councilOthers", { n: others.length }) : ""));
}

/**
 * @param {Council} council
 * @param {boolean} beforeVote
 */
const tiles = (council, beforeVote) => h("ul", { class: "seats", role: "list" },
  council.state.sitting.members.map((member) => h("li", { key: member.id }, tile(council, member, beforeVote))));

/**
 * @param {Council} council
 * @param {Member} member
 * @param {boolean} beforeVote
 */
function tile(council, member, beforeVote) {
  const { id, name, status, suggested, obstacle, in_room: inRoom = false } = member, { marking } = council.state;
  const description = describeMember(council, member);
  const mark = () => council.feedback.run(`mark ${id}`, () => council.note({ member: id, in_room: !inRoom }));
  return h("button", {
    id: `member-${id}`, type: "button", class: ["seat", status, (suggested || obstacle) && "doubtful"],
    title: `${name} – ${description}`, "aria-pressed": marking ? inRoom : null,
    onclick: marking ? mark : () => editMember(council, id, beforeVote),
  }, icon(SYMBOLS[status]), h("bdi", {}, name), " ", h("small", {}, description));
}
