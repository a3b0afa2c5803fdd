// @ts-check
// The overview's list of rooms, and the section about the selected one.
import { h } from "../../../web/page/ui/elements.js";
import { button } from "../../../web/page/ui/widgets.js";
import { addressOf } from "../state/address.js";
import { count, number } from "../state/text.js";
import { explainPlacement } from "./dialogs.js";
import { view } from "./room.js";
import { aside, meetingLink, table } from "./widgets.js";

/** @import { Participant, RoomStatus, Status } from "../client/types.js" */
/** @import { Overview } from "../state/overview.js" */

/** The nodes that a room's row names. The room's own section lists them all. */
const SERVING_LIMIT = 6;

/** @param {string | null} room null closes it */
export function openRoom(room) {
  location.hash = addressOf({ room: room ?? undefined });
}

/** @param {Overview} overview */
export function roomListSection(overview) {
  const { status, find, room } = overview.state;
  return h("section", { "aria-labelledby": "rooms-title" },
    h("h2", { id: "rooms-title" }, "Rooms"),
    h("label", {}, "Find a room ", h("kbd", {}, "/"), " ", h("input", {
      id: "find", type: "search", autocomplete: "off", spellcheck: "false", value: find,
      oninput: (event) => overview.search(event.target.value),
    })),
    h("div", { id: "rooms", class: "wide" }, status && roomList(status, room)));
}

/**
 * @param {Status} status
 * @param {string | null} selected
 */
function roomList({ rooms = [], rooms_total: total = 0, restricted }, selected) {
  if (restricted && total > 0) {
    return h("p", {}, "Only root and the node's user can see rooms. Open the SSH tunnel as root, or add #token=TOKEN " +
      "to this address, with the contents of admin.token in the node's data_dir.");
  }
  if (rooms.length === 0) return h("p", {}, total > 0 ? "No rooms match this search." : "There are no rooms.");
  return [
    table(["Room", "#Participants", "Served by"], rooms.map((room) => ({
      key: room.name, class: [room.name === selected && "chosen"],
      cells: [
        [button(room.title ?? room.name, { class: "plain" }, () => openRoom(room.name)), room.title && aside(room.name)],
        number(room.participants), servedBy(room),
      ],
    }))),
    rooms.length < total &&
      h("p", {}, `${count(rooms.length, "room")} of ${total}, largest first. Search by name or title to find the others.`),
  ];
}

/** @param {RoomStatus} room */
function servedBy({ serving = [] }) {
  const nodes = serving.flatMap((region) => region.nodes ?? []);
  if (nodes.length > SERVING_LIMIT) return `${nodes.length} nodes in ${count(serving.length, "region")}`;
  return nodes.join(", ") || "–";
}

/**
 * @param {Overview} overview
 * @param {string} room
 * @param {boolean} hasHistory
 */
export function roomSection(overview, room, hasHistory) {
  const { details, roomFailure } = overview.state, title = details?.room?.title;
  const why = (/** @type {Participant} */ participant) => explainPlacement(overview, room, participant);
  return h("section", { id: "room", "aria-labelledby": "room-title" },
    h("h2", { id: "room-title", tabindex: -1 },
      title ? [title, aside(room)] : `Room ${room}`, " ", button("Close", {}, () => openRoom(null))),
    h("div", { id: "room-body" },
      hasHistory && meetingLink({ room, room_sid: details?.room?.sid }, "Quality timeline"),
      details ? view(details, why) : h("p", {}, roomFailure?.message ?? "Loading…")));
}
