// @ts-check
// The participant list and its button.
import { microphoneOff } from "../../client/participant.js";
import { number, t } from "../../i18n.js";
import { mayWriteTo, nameOf, writeTo } from "../../state/composer.js";
import { seatingMarks } from "../../state/companion.js";
import { isPinned } from "../../state/layout/pins.js";
import { captionOf, marksOf } from "../../state/names.js";
import { entryTagOf } from "../../state/namesakes.js";
import { listOf, setQuery, toggleActions } from "../../state/people.js";
import { onlyListens } from "../../state/permissions.js";
import { hasRoomMicrophone } from "../../state/roommicrophone.js";
import { togglePin } from "../../state/stage.js";
import { avatar } from "../avatar.js";
import { h, memo } from "../elements.js";
import { focus } from "../render.js";
import { box, hint, icon, iconButton } from "../widgets.js";
import { roomDeviceSelect } from "./companion.js";
import { keyMarkOf, keysSection } from "./encryption.js";
import { panelToggle, sidePanel } from "./panel.js";

/** @import { Call } from "../../call.js" */
/** @import { Participant } from "../../client/participant.js" */

/**
 * @typedef {object} Action something that the user can do to a participant. Its error is shown as a notice.
 * @property {string} label
 * @property {() => unknown} run
 * @property {boolean} [danger]
 * @property {boolean} [direct] it is in the participant's row instead of its menu
 */

/** The lists of a webinar's hosts. Other users have only the first, without its heading. */
const LISTS = ["stage", "hands", "audience"];
/** In characters, as for a name. */
const QUERY_LIMIT = 80;

/** @param {Call} call */
export const peopleToggle = (call) =>
  panelToggle(call, { id: "people", symbol: "people" }, {}, " ", h("b", { id: "people-count" }, call.state.room.count));

/**
 * @param {Call} call
 * @param {import("./screen.js").CallParts} parts
 */
export function peoplePanel(call, parts) {
  const { people: { query, found }, panel } = call.state, n = found.length;
  return sidePanel(call, { id: "people", closeLabel: t("closePeople") },
    h("div", { class: "scroll", "data-focus-fallback": "people-search" },
      h("div", { id: "people-extra" }, parts.people),
      panel === "people" && keysSection(call),
      panel === "people" && roomDeviceSelect(call, "room-device"),
      h("input", {
        id: "people-search", role: "searchbox", autocomplete: "off", spellcheck: "false", maxlength: QUERY_LIMIT,
        "aria-label": t("searchPeople"), placeholder: t("searchPeople"), value: query,
        oninput: ({ target }) => call.update(setQuery, target.value),
      }),
      hint(query && t(n ? "found" : "noneFound", { n }), { id: "people-found", role: "status" }),
      h("div", { id: "people-list" }, panel === "people" && LISTS.map((name) => list(call, name)))));
}

/**
 * @param {Call} call
 * @param {string} name
 */
function list(call, name) {
  const { people: { found }, room: { self } } = call.state, split = self.webinar === "presenter";
  const members = found.filter((participant) => (split ? listOf(participant) : "stage") === name);
  const id = `people-${name}`, seating = seatingMarks(call.state.room);
  return [
    split && h("h3", { id: `${id}-title` }, t(`list_${name}`, { n: number(members.length, 0) })),
    h("ul", { id, role: "list", hidden: !members.length, "aria-labelledby": split ? `${id}-title` : "people-title" },
      members.map((participant) => {
        const actions = actionsFor(call, participant), expanded = call.state.people.expanded === participant.identity;
        const key = keyMarkOf(call.state, participant.identity);
        const seat = seating.get(participant.identity) ?? "", tag = entryTagOf(call.state, participant.identity);
        const inputs = [participant, expanded, key, seat, tag, ...actions.map(({ label }) => label)];
        return memo(participant.identity, inputs, () => row(call, participant, actions, expanded, seat));
      })),
  ];
}

/**
 * @param {Call} call
 * @param {Participant} participant
 * @returns {Action[]}
 */
function actionsFor(call, participant) {
  const { identity } = participant, pinned = isPinned(call.state.stage.pins, identity);
  const pin = { label: t(pinned ? "unpinShort" : "pinShort"), run: () => call.update(togglePin, identity) };
  const write = { label: t("writePrivately"), run: () => call.update(writeTo, participant) };
  return [
    ...call.state.stage.allTiles.has(identity) ? [pin] : [],
    ...mayWriteTo(call.state.room.self, participant) ? [write] : [],
    ...call.feature?.actions?.(participant) ?? [],
  ];
}

/**
 * @param {Call} call
 * @param {Participant} participant
 * @param {Action[]} actions
 * @param {boolean} expanded
 * @param {string} seat with whom they sit in a meeting room, or ""
 */
function row(call, participant, actions, expanded, seat) {
  const { identity, sid, shortName, hand, speaking } = participant, toggleID = `actions-${sid}`;
  const { name } = nameOf(call.state, participant), tag = entryTagOf(call.state, identity);
  const muted = microphoneOff(participant) && !onlyListens(participant);
  const mine = identity === call.state.room.self.identity;
  const key = keyMarkOf(call.state, identity), keyed = key === "hasKey" || key === "keyHolder";
  const marks = [
    marksOf(participant), hasRoomMicrophone(participant) && t("markRoomMicrophone"), key && key !== "hasKey" && t(key),
  ].filter(Boolean);
  const facts = [hand && t("handRaised"), muted && !participant.companion && t("micOff"), key === "hasKey" && t(key)]
    .filter(Boolean).map((fact) => `, ${fact}`);
  const others = actions.filter(({ direct }) => !direct);
  /** @param {Action} action */
  const button = ({ label, danger, direct }) => h("button", {
    key: label, type: "button", class: [danger && "danger"],
    "aria-label": direct ? t("actionOn", { action: label, name }) : null,
    onclick() {
      if (!direct) call.update(toggleActions, identity);
      focus(toggleID); // a dialog that the action opens returns the focus here
      // The row is only drawn again for other labels, so its own action may be outdated.
      call.attempt(() => actionsFor(call, participant).find((action) => action.label === label)?.run());
    },
  }, label);
  return h("li", { class: [speaking && "speaking"], "data-focus-fallback": toggleID },
    avatar("span", "avatar", shortName),
    h("p", {},
      h("span", { class: "who" }, captionOf(shortName, { mine })), " ",
      tag && [h("span", { class: "name-tag" }, tag), " "],
      h("span", { class: "mark" }, marks.join(" · ")), seat && [" ", h("span", { class: "sits-with" }, seat)],
      h("span", { class: "quiet" }, facts.join(""))),
    key && h("span", { class: ["keyed", !keyed && "missing"], title: t(key) }, icon(keyed ? "padlock" : "warning")),
    h("span", { class: "raised", hidden: !hand }, icon("hand")),
    h("span", { class: "silent", hidden: !muted }, icon(participant.companion ? "table" : "mic-off")),
    h("span", { class: "direct" }, actions.filter(({ direct }) => direct).map(button)),
    iconButton("more", t("actionsFor", { name }), {
      id: toggleID, hidden: !others.length, "aria-expanded": expanded && others.length > 0,
      onclick: () => call.update(toggleActions, identity),
    }),
    box("actions", expanded && others.map(button)));
}
