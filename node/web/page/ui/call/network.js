// @ts-check
// The network panel: the user's connection, and the route and measurements of each received video.
import { millis, number, t } from "../../i18n.js";
import { capital, captionOf } from "../../state/names.js";
import { h } from "../elements.js";
import { hint } from "../widgets.js";
import { panelToggle, sidePanel } from "./panel.js";

/** @import { Call } from "../../call.js" */
/** @import { Participant } from "../../client/participant.js" */
/** @import { CallState } from "../../state/call.js" */

/** @typedef {[name: string, value: string]} Fact one without a value is left out */

const QUALITIES = { good: "qualityGood", fair: "qualityFair", poor: "qualityPoor", "": "notYet" };
/** @type {Record<string, string>} */
const TRANSPORTS = { udp: "UDP", tcp: "TCP", turn: "TURN" };

/** @param {Call} call */
export const networkToggle = (call) => panelToggle(call, { id: "network", symbol: "network" });

/** @param {Call} call */
export function networkPanel(call) {
  const { state } = call, videos = state.stage.tiles.filter(({ received, sid }) => received && sid);
  const scrolling = { class: "scroll", tabindex: 0, role: "group", "aria-labelledby": "network-title" };
  return sidePanel(call, { id: "network", closeLabel: t("closeNetwork") },
    state.panel === "network" && h("div", scrolling,
      h("h3", {}, t("myConnection")),
      facts(connectionFacts(state.room), "network-mine"),
      h("h3", {}, t("picturesIn")),
      hint(t("noPictures"), { id: "network-none", hidden: videos.length > 0 }),
      h("ul", { id: "network-list", role: "list" }, videos.map((tile) => videoCard(state, tile))),
      hint(t("networkHint"))));
}

/**
 * @param {Fact[]} rows
 * @param {string} [id]
 */
const facts = (rows, id) => h("dl", { id }, rows.map(([name, value]) =>
  value && h("div", { key: name }, h("dt", {}, name), h("dd", {}, value))));

/**
 * @param {CallState["room"]} room
 * @returns {Fact[]}
 */
const connectionFacts = ({ self, quality, signalRtt, connection: { rtt, protocol, up, down } }) => [
  [t("myNode"), self.region ? nodeOf(self) : t("unknown")],
  [t("quality"), t(QUALITIES[quality])],
  [t("rtt"), millis(rtt)],
  [t("signalRtt"), signalRtt ? millis(signalRtt) : ""],
  [t("transport"), TRANSPORTS[protocol] ?? ""],
  [t("sending"), flow(up)],
  [t("receiving"), flow(down)],
];

/**
 * @param {Readonly<CallState>} state
 * @param {import("../../state/stage.js").ShownTile} tile
 */
function videoCard({ room, links }, { sid, screen, participant }) {
  const { self } = room, got = room.reception.get(sid), paused = room.paused.has(sid);
  /** @type {Fact[]} */
  const measured = paused || !got?.width ? [[t("pictureState"), t(paused ? "heldBack" : "notYet")]] : [
    [t("resolution"), `${got.width} × ${got.height}`],
    [t("frames"), Number.isFinite(got.fps) ? number(got.fps, 0) : ""],
    [t("bitrate"), rate(got.bitrate)],
    [t("loss"), percent(got.loss)],
    [t("buffer"), millis(got.buffer)],
  ];
  return h("li", { key: sid },
    h("h4", {}, captionOf(participant.name, { screen })),
    h("p", { class: "path" }, route(participant, self)),
    facts([[t("linkRtt"), participant.node === self.node ? "" : millis(links.get(participant.node))], ...measured]));
}

/**
 * The page does not know of nodes between the publisher's and the user's.
 * @param {Participant} from
 * @param {Participant} self
 */
function route(from, self) {
  if (!from.region || !self.region) return t("pathUnknown");
  const same = (from.node || from.region) === (self.node || self.region);
  return same ? t("pathSame", { here: nodeOf(self) }) : t("path", { from: nodeOf(from), here: nodeOf(self) });
}

/** @param {Participant} participant */
const nodeOf = ({ region, node }) => (node && node !== region ? `${capital(region)} (${node})` : capital(region));

/** @param {import("../../client/session.js").Flow} flow */
const flow = ({ bitrate, loss }) =>
  [rate(bitrate), Number.isFinite(loss) && t("lossOf", { n: percent(loss) })].filter(Boolean).join(", ");

/** @param {number} share */
const percent = (share) => (Number.isFinite(share) ? t("percent", { n: number(share * 100, 1) }) : "");

/** @param {number} bitrate in bit/s */
export function rate(bitrate) {
  if (!Number.isFinite(bitrate)) return "";
  return bitrate >= 1e6 ? t("mbit", { n: number(bitrate / 1e6, 1) }) : t("kbit", { n: number(bitrate / 1000, 0) });
}
