// @ts-check
// Tells apart those who have the same name. Each gets a tag such as "#482", which follows from their identity, so it is
// the same on every screen and after they have joined again. They keep it when the other one has left.
import { personOf } from "../client/participant.js";
import { t } from "../i18n.js";

/** @import { CallState } from "./call.js" */

/**
 * @typedef {object} Namesakes
 * @property {ReadonlyMap<string, string>} firsts the first person who was seen under each name
 * @property {ReadonlyMap<string, string>} tags by person
 * @property {ReadonlyMap<string, number>} devices by identity, the order in which one person's tabs have joined
 */

/** The names and the tags that are remembered, which is more than the largest webinar has participants. */
const NAME_LIMIT = 20_000;
/** A tag has more digits only if another person has these. */
const TAG_DIGITS = 3;

/** @returns {Namesakes} */
export const initialNamesakes = () => ({ firsts: new Map(), tags: new Map(), devices: new Map() });

/**
 * @param {Readonly<Pick<CallState, "namesakes">>} state
 * @param {string} identity
 * @returns {string} "" unless another person has had their name
 */
export const tagOf = ({ namesakes }, identity) => namesakes.tags.get(personOf(identity)) ?? "";

/**
 * Like tagOf, for a list of those who are present, in which one person can have several entries.
 * @param {Readonly<Pick<CallState, "namesakes">>} state
 * @param {string} identity
 */
export function entryTagOf(state, identity) {
  const n = state.namesakes.devices.get(identity);
  return [tagOf(state, identity), n && t("deviceNumber", { n })].filter(Boolean).join(" ");
}

/** @param {{name: string, tag?: string}} someone */
export const tagged = ({ name, tag }) => (tag ? `${name} ${tag}` : name);

/**
 * @param {string} person
 * @param {ReadonlySet<string>} taken
 */
function newTag(person, taken) {
  let hash = 0x811c9dc5; // FNV-1a
  for (const byte of new TextEncoder().encode(person)) hash = Math.imul(hash ^ byte, 0x01000193) >>> 0;
  const digits = [...String(hash).padStart(TAG_DIGITS, "0")].reverse();
  let tag = `#${digits.splice(0, TAG_DIGITS).join("")}`;
  while (taken.has(tag)) tag += digits.shift() ?? "0";
  return tag;
}

/**
 * @param {CallState} state
 * @param {{identity: string, name: string}[]} seen
 */
function noteNames({ namesakes }, seen) {
  /** @type {Map<string, string>} */
  const firsts = new Map(), untagged = new Set();
  for (const { identity, name: spelling } of seen) {
    const person = personOf(identity), name = spelling.trim().replace(/\s+/g, " ").normalize("NFKC").toLowerCase();
    const first = namesakes.firsts.get(name) ?? firsts.get(name);
    if (first === undefined) firsts.set(name, person);
    else if (first !== person) for (const each of [first, person]) if (!namesakes.tags.has(each)) untagged.add(each);
  }
  if (firsts.size) namesakes.firsts = new Map([...namesakes.firsts, ...firsts].slice(-NAME_LIMIT));
  if (!untagged.size) return;
  const tags = [...namesakes.tags], taken = new Set(namesakes.tags.values());
  for (const person of [...untagged].sort()) {
    const tag = newTag(person, taken);
    taken.add(tag);
    tags.push([person, tag]);
  }
  namesakes.tags = new Map(tags.slice(-NAME_LIMIT));
}

/** @param {CallState} state */
function numberDevices({ namesakes, room }) {
  /** @type {Map<string, import("../client/participant.js").Participant[]>} */
  const tabs = new Map();
  for (const participant of room.participants.values()) {
    const person = personOf(participant.identity);
    tabs.set(person, [...tabs.get(person) ?? [], participant]);
  }
  namesakes.devices = new Map([...tabs.values()].filter(({ length }) => length > 1).flatMap((all) =>
    all.sort((a, b) => a.joinedAtMs - b.joinedAtMs).map(({ identity }, i) => /** @type {const} */ ([identity, i + 1]))));
}

/**
 * The messages carry their tags, because they outlast the room.
 * @param {CallState} state
 */
function tagMessages(state) {
  const { chat } = state;
  /** @type {(identity: string, tag?: string) => boolean} */
  const lacksTag = (identity, tag) => !tag && tagOf(state, identity) !== "";
  /** @param {import("./chat.js").Message} message */
  const isOutdated = ({ from, tag, privacy }) =>
    lacksTag(from, tag) || privacy?.to.some((to) => lacksTag(to.identity, to.tag));
  if (!state.namesakes.tags.size || !chat.messages.some(isOutdated)) return;
  chat.messages = chat.messages.map((message) => {
    if (!isOutdated(message)) return message;
    const { from, privacy } = message;
    const to = privacy?.to.map((reader) => ({ ...reader, tag: tagOf(state, reader.identity) }));
    return { ...message, tag: tagOf(state, from), privacy: privacy && to && { ...privacy, to } };
  });
}

/**
 * @param {CallState} state
 * @param {Readonly<CallState>} before
 */
export function reconcileNamesakes(state, before) {
  const { chat, room: { participants }, preferences: { chatRecipient } } = state, known = before.room.participants;
  if (!before.entered || participants !== known) {
    // The roster also changes whenever someone speaks.
    const news = [...participants.values()]
      .filter(({ identity, name }) => !before.entered || known.get(identity)?.name !== name);
    // A guest's name has a suffix in their own language.
    noteNames(state, news.flatMap(({ identity, name, shortName }) =>
      [{ identity, name }, { identity, name: shortName }]));
    if (news.length || participants.size !== known.size) numberDevices(state);
  }
  const recipient = before.entered ? "" : JSON.parse(chatRecipient); // from before a reload
  if (recipient.identity) noteNames(state, [recipient]);
  if (chat.messages !== before.chat.messages) {
    noteNames(state, chat.messages.filter(({ from }) => from && !participants.has(from))
      .map(({ from, name }) => ({ identity: from, name })));
  }
  if (chat.messages !== before.chat.messages || state.namesakes.tags !== before.namesakes.tags) tagMessages(state);
}
