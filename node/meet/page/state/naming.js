// @ts-check
// Names that change during a call: a guest corrects their own, and a host or co-host names a phone caller.
import { t } from "../../../web/page/i18n.js";
import { discardDraft, valuesOf } from "../../../web/page/state/drafts.js";
import { SMALL_MEETING_LIMIT, notify } from "../../../web/page/state/extension.js";
import { initialInCall, loopInCall, updateCall } from "./loop/incall.js";
import { draftScope } from "./loop/loop.js";
import { saveDraft } from "./loop/tasks.js";

/** @import { Participant, Room } from "../../../web/page/client/extension.js" */
/** @import { CallIO, InCall } from "./loop/incall.js" */

/**
 * @typedef {CallIO & {renamed: (name: string) => void}} IO renamed receives the user's new name, as the server has
 *   cleaned it
 * @typedef {InCall<IO>} State the key of a draft is the identity of the participant whom it renames
 */

/** In characters, as on the server. */
export const NAME_LIMIT = 60;

/**
 * The server checks each request again. A signed-in user's name is that of their account.
 * @param {Participant} self
 * @param {Participant} participant
 * @returns {"renameSelf" | "nameCaller" | ""} the key of the action's label, or "" if there is none
 */
export function namingOffer(self, participant) {
  if (participant.identity === self.identity) return self.guest ? "renameSelf" : "";
  return self.role && participant.phone ? "nameCaller" : "";
}

/**
 * In a large meeting, only hosts and co-hosts are notified.
 * @param {Room} room
 * @param {Room} before
 * @returns {string[]} a sentence for each other participant whose name has changed
 */
function describeRenames({ self, participants, count }, before) {
  if (participants === before.participants || (count > SMALL_MEETING_LIMIT && !self.role)) return [];
  return [...participants.values()].flatMap(({ identity, name, shortName }) => {
    // The full name also changes with the language of a guest's suffix.
    const former = before.participants.get(identity), renamed = former && former.shortName !== shortName;
    return renamed && identity !== self.identity ? t("renamed", { former: former.name, name }) : [];
  });
}

/**
 * @param {State} state
 * @param {Readonly<State>} before
 */
function announceRenames(state, before) {
  for (const text of describeRenames(state.call.room, before.call.room)) updateCall(state, notify, text, { important: true });
}

/**
 * @param {Readonly<State>} state
 * @param {Participant} participant as they were when the user chose them
 */
export const nameForm = ({ call: { room } }, participant) =>
  ({ key: participant.identity, stored: { name: (room.participants.get(participant.identity) ?? participant).shortName } });

/**
 * The notice that the others get confirms a caller's new name.
 * @param {State} state
 * @param {Participant} participant the user, or a caller
 */
export function saveName(state, participant) {
  const { identity, phone } = participant, form = nameForm(state, participant), name = valuesOf(state, form).name.trim();
  if (!name) throw Object.assign(new Error("the name is empty"), { kind: "renameMissing" });
  if (name === form.stored.name) return;
  saveDraft(state, (later) => nameForm(later, participant), async ({ client, renamed }, _, seen) => {
    const saved = await client.post("/name", phone ? { identity, name, seen: seen.name } : { name });
    if (!phone) renamed(saved.name);
    return saved;
  }, (later, saved) => phone || updateCall(later, notify, t("renamedSelf", { name: saved.name })));
}

/**
 * Returns the participants whom the user was renaming when the page was reloaded.
 * @param {Readonly<State>} state
 */
export const unfinishedRenames = ({ drafts, call: { room } }) => Object.keys(drafts)
  .flatMap((identity) => room.participants.get(identity) ?? []).filter((other) => namingOffer(room.self, other));

/** @param {State} state */
function discardOrphans(state) {
  const unfinished = unfinishedRenames(state).map(({ identity }) => identity);
  for (const key of Object.keys(state.drafts)) if (!unfinished.includes(key)) discardDraft(state, { key });
}

/**
 * @param {Pick<import("./context.js").MeetingContext, "client" | "session">} context
 * @param {CallIO["call"]} call
 * @param {IO["renamed"]} renamed
 */
export function startNaming(context, call, renamed) {
  const loop = loopInCall(/** @type {State} */ (initialInCall(call)), {
    io: { client: context.client, call, renamed }, reconcilers: [announceRenames], drafts: draftScope(context, "names"),
  });
  loop.update(discardOrphans);
  return loop;
}
