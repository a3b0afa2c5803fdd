// @ts-check
// The chair's board: each member with how they attend, and the quorum. A vote of the members is opened from it.
import { number, t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { confirmed } from "../../../../web/page/ui/dialogs.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionButton, box, button, feedbackArea, hint, icon } from "../../../../web/page/ui/widgets.js";
import {
  acceptSuggestions, endSitting, markInRoom, setWatching, startCouncil, toggleMarking,
} from "../../state/council/council.js";
import { describeMember, describeQuorum, describeSitting } from "../../state/council/describe.js";
import { fitText, openWideDialog } from "../widedialog.js";
import { editMember } from "./member.js";
import { councilNotices, setupButtons } from "./setup.js";

/** @import { Child } from "../../../../web/page/ui/elements.js" */
/** @import { Council, Member, Status } from "../../state/council/council.js" */

/**
 * @typedef {object} Vote one that is about to open
 * @property {string} title
 * @property {(board: {feedback: Feedback, close: () => void}) => Child} footer is drawn once the members are known
 *
 * @typedef {object} Board
 * @property {Council} council
 * @property {Feedback} feedback
 * @property {boolean} isHost only hosts change the list and the rules
 * @property {boolean} beforeVote
 */

/** @type {Record<Status, string>} Colour alone must not tell them apart. */
const SYMBOLS = { present: "done", represented: "proxy", absent: "close", not_taking_part: "minus" };

/**
 * Opens the board in a call, with a council that lasts until it closes.
 * @param {Pick<import("../../state/context.js").MeetingContext, "client" | "session">} context
 * @param {boolean} isHost
 */
export function openBoard({ client, session }, isHost) {
  const closed = new AbortController();
  const dialog = showBoard(startCouncil({ client, session, signal: closed.signal }, true), isHost);
  dialog.signal.addEventListener("abort", () => closed.abort());
}

/**
 * @param {Council} council
 * @param {boolean} isHost
 * @param {Vote} [vote]
 */
export function showBoard(council, isHost, vote) {
  const feedback = new Feedback(), board = { council, feedback, isHost, beforeVote: Boolean(vote) };
  council.update(setWatching, true);
  const dialog = openWideDialog(vote?.title ?? t("council"), "council", ({ close }) => {
    const { loaded, sitting: { members } } = council.state;
    return {
      body: [
        feedbackArea(feedback),
        councilNotices(council),
        loaded && (members.length === 0 ? emptyBoard(board) : [
          tools(board),
          h("div", { key: "board", class: "board attendance", connect: fitText }, summary(council), tiles(board)),
        ]),
      ],
      footer: loaded && vote?.footer({ feedback, close }),
    };
  }, "hall");
  dialog.signal.addEventListener("abort", () => council.update(setWatching, false));
  return dialog;
}

/** @param {Board} board */
const emptyBoard = ({ council, feedback, isHost }) => box("centred",
  h("span", { class: "emblem" }, icon("people")),
  h("p", {}, t("councilHint")),
  isHost ? box("row", setupButtons(council, feedback, "primary")) : hint(t("councilHostsOnly")));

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

/** @param {Board} board */
function tools({ council, feedback, isHost, beforeVote }) {
  const { marking, sitting: { members, others } } = council.state, suggested = members.filter((member) => member.suggested);
  async function clear() {
    const pending = () => describeSitting(council.state);
    const agreed = await confirmed(t("sittingClearQuestion"), t("sittingClearHint"), t("sittingClear"), pending);
    if (agreed) await council.perform(endSitting);
  }
  return box("row",
    button(t("councilMark"), { id: "council-mark", class: "small", "aria-pressed": marking },
      () => council.update(toggleMarking)),
    isHost && setupButtons(council, feedback, "small"),
    !beforeVote && actionButton(feedback, t("sittingClear"), { id: "council-clear", class: "small" }, clear),
    suggested.length > 0 && actionButton(feedback, t("councilAccept", { n: suggested.length }),
      { id: "council-accept", class: "small tonal" }, () => council.perform(acceptSuggestions, suggested)),
    hint(marking ? t("councilMarkHint") : others.length > 0 ? t("councilOthers", { n: others.length }) : ""));
}

/** @param {Board} board */
const tiles = (board) => h("ul", { class: "seats", role: "list" },
  board.council.state.sitting.members.map((member) => h("li", { key: member.id }, tile(board, member))));

/**
 * @param {Board} board
 * @param {Member} member
 */
function tile({ council, feedback, beforeVote }, member) {
  const { id, name, status, suggested, obstacle, in_room: inRoom = false } = member, { marking } = council.state;
  const description = describeMember(council.state, member);
  const mark = () => feedback.run(`mark ${id}`, () => council.perform(markInRoom, id, !inRoom));
  return h("button", {
    id: `member-${id}`, type: "button", class: ["seat", status, (suggested || obstacle) && "doubtful"],
    title: `${name} – ${description}`, "aria-pressed": marking ? inRoom : null,
    onclick: marking ? mark : () => editMember(council, member, beforeVote),
  }, icon(SYMBOLS[status]), h("bdi", {}, name), " ", h("small", {}, description));
}
