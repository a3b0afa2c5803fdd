// @ts-check
// What the dialogs that open a poll have in common: its audience, its majority, and how the request ends.
import { t } from "../../../../web/page/i18n.js";
import { bindForm, draftNotice, unsavedChanges } from "../../../../web/page/ui/drafts.js";
import { box, field, hint, select } from "../../../../web/page/ui/widgets.js";
import { codeOf } from "../../client/api.js";
import { groupOfRoom } from "../../state/groups/room.js";
import { audiencesOf, placeKey, termsForm, termsOf } from "../../state/polls/terms.js";
import { majorityField } from "../council/rules.js";

/** @import { Opening, Place } from "../../state/polls/terms.js" */
/** @import { Polls } from "./context.js" */

/**
 * @param {Polls} polls
 * @returns {Place}
 */
export function placeOf({ loop, groupsOpen }) {
  const group = groupOfRoom(loop.state.call.room.name);
  return { group, groupsOpen: group !== "" || groupsOpen() };
}

/**
 * Opens a poll, and closes its dialog. If the dialog is outdated, it closes without that, and the panel says why.
 * @param {Polls} polls
 * @param {Opening} opening
 * @param {() => void} close
 * @param {() => Promise<void>} open
 */
export async function submitOpening(polls, opening, close, open) {
  const outdated = placeKey(placeOf(polls)) !== placeKey(opening.place) ? t("votePlaceChanged") : await open().then(
    () => "", (err) => (codeOf(err) === "poll_changed" ? t("error_poll_changed") : Promise.reject(err)));
  close();
  polls.feedback.error(outdated);
}

/**
 * @param {Polls} polls
 * @param {Opening} opening
 */
export function audienceField({ loop }, opening) {
  const label = (/** @type {string} */ audience) =>
    t(audience === "everyone" && opening.place.groupsOpen ? "audienceAllRooms" : `audience_${audience}`);
  return field(t("voteAudience"), select({
    id: "vote-audience", ...bindForm(loop, termsForm(opening)).select("audience"),
    value: termsOf(loop.state, opening).audience,
  }, audiencesOf(opening).map((value) => ({ value, label: label(value) }))));
}

/** @type {(polls: Polls, opening: Opening) => import("../../../../web/page/ui/elements.js").View} */
export const termsNotice = ({ loop }, opening) => draftNotice(loop, termsForm(opening), { audience: t("voteTermsMoved") });

/** @type {(polls: Polls, opening: Opening) => import("../../../../web/page/ui/elements.js").Child} */
export const unsavedTerms = ({ loop }, opening) => unsavedChanges(loop, termsForm(opening));

/**
 * @param {Polls} polls
 * @param {Opening} opening of a vote
 * @param {{majority: string}} rules
 */
export function termsFields(polls, opening, rules) {
  const { loop } = polls, { kind } = opening.poll, { edit } = bindForm(loop, termsForm(opening));
  return box("terms",
    hint([`${t(`poll_${kind}`)}. ${t(`poll_${kind}_hint`)}`, loop.state.call.room.self.webinar && t("voteWebinarHint")]
      .filter(Boolean).join(" ")),
    majorityField("vote-majority", termsOf(loop.state, opening).majority || rules.majority,
      (majority) => edit("majority", majority)),
    audienceField(polls, opening),
    termsNotice(polls, opening));
}
