// @ts-check
// The list of prepared polls and earlier results. Participants only get the results.
import { t } from "../../../../web/page/i18n.js";
import { changesOf, discardDraft, isChanged, valuesOf } from "../../../../web/page/state/drafts.js";
import { confirmed } from "../../../../web/page/ui/dialogs.js";
import { offerDiscard } from "../../../../web/page/ui/drafts.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionButton, box, button, heading, hint } from "../../../../web/page/ui/widgets.js";
import { formatDateTime } from "../../state/format.js";
import { removePoll } from "../../state/polls/agenda.js";
import { editorForm, strandedEdits } from "../../state/polls/draft.js";
import { downloadRecord, downloadSpreadsheet, hasResults } from "../../state/polls/files.js";
import { isHost } from "../../state/polls/polls.js";
import { ticksForm } from "../../state/polls/recorder.js";
import { keyOf } from "../../state/polls/results.js";
import { termsKey } from "../../state/polls/terms.js";
import { moderates } from "../../state/role.js";
import { openBoard } from "../council/board.js";
import { describeField, editPoll } from "./editor.js";
import { endButtons } from "./ending.js";
import { askToOpen } from "./opening.js";
import { projectButton } from "./projection.js";
import { lostTicks, ownReceipts, resultView } from "./results.js";

/** @import { Form } from "../../../../web/page/state/drafts.js" */
/** @import { Feedback } from "../../../../web/page/state/feedback.js" */
/** @import { Poll } from "../../state/polls/results.js" */
/** @import { AgendaLoop, Polls } from "./context.js" */

/**
 * @param {AgendaLoop} loop
 * @param {Feedback} feedback
 * @param {Polls} [polls] in a call. Polls are opened there, and results are deleted outside it.
 */
export function agendaView(loop, feedback, polls) {
  const { state } = loop, chairs = !polls || moderates(polls.loop.state), hosts = !polls || isHost(polls.loop.state);
  const fresh = editorForm(state), started = isChanged(state, fresh);
  return h("div", { class: "stack tight", "data-focus-fallback": "poll-new" },
    chairs && box("row",
      button(t(started ? "pollContinue" : "pollNew"), { id: "poll-new", icon: "add" }, () => editPoll(loop)),
      polls && button(t("council"), { id: "council-open", icon: "people" }, () => openBoard(polls.context, hosts))),
    chairs && started && unsaved(t("draftUnsaved"), valuesOf(state, fresh).question),
    hosts && hasResults(state) && downloads(loop, feedback),
    box("stack tight",
      chairs && strandedEdits(state).map((form) => strandedItem(loop, form)),
      state.polls.map((poll) => h("div", { key: keyOf(poll), class: "part stack tight" },
        summary(loop, poll, polls), chairs && actions(loop, feedback, poll, polls)))));
}

/** @type {(action: string, name?: string) => import("../../../../web/page/ui/elements.js").View} */
const unsaved = (action, name) => hint(name ? t("actionOn", { action, name }) : action, { class: "hint unsaved" });

/**
 * @param {AgendaLoop} loop
 * @param {Feedback} feedback
 */
const downloads = (loop, feedback) => box("row",
  actionButton(feedback, t("pollRecordFile"), { id: "polls-odt", class: "small", icon: "download" },
    () => loop.perform(downloadRecord)),
  actionButton(feedback, t("pollSpreadsheetFile"), { id: "polls-csv", class: "small", icon: "download" },
    () => loop.perform(downloadSpreadsheet)));

/**
 * @param {AgendaLoop} loop
 * @param {Form} form
 */
const strandedItem = (loop, form) => h("div", { key: form.key, class: "alert stack tight stranded" },
  h("p", {}, t("pollEditStranded")),
  Object.entries(changesOf(loop.state, form)).map(([name, value]) => h("p", {}, describeField(name, value))),
  box("row", button(t("discard"), { class: "small", "data-draft": "discard" }, () => offerDiscard(loop, form))));

/**
 * @param {AgendaLoop} loop
 * @param {Poll} poll
 * @param {Polls} [polls]
 */
function summary(loop, poll, polls) {
  const { question, kind, state, opened } = poll, closed = state === "closed";
  return [
    heading("h3", question),
    hint(`${t(`poll_${kind}`)} · ${opened ? formatDateTime(opened) : t("pollPrepared")}`),
    !opened && isChanged(loop.state, editorForm(loop.state, poll)) && unsaved(t("pollEditUnsaved")),
    !opened && polls && termsKey(poll) in loop.state.drafts && unsaved(t("pollTermsKept")),
    closed && [lostTicks(loop, poll), resultView(loop, poll), polls && ownReceipts(polls.loop.state, poll)],
    state === "closing" && hint(t("voteCounting")),
  ];
}

/**
 * @param {AgendaLoop} loop
 * @param {Feedback} feedback
 * @param {Poll} poll
 * @param {Polls} [polls]
 */
function actions(loop, feedback, poll, polls) {
  const { id, question, state } = poll, draft = state === "draft", closed = state === "closed";
  /** @type {(label: string, look: string, run: () => unknown) => import("../../../../web/page/ui/elements.js").View} */
  const action = (label, look, run) => actionButton(feedback, label, {
    key: `${label} ${id}`, class: `${look} small`, "aria-label": t("actionOn", { action: label, name: question }),
  }, run);
  return box("row",
    draft && polls && action(t("pollOpen"), "open primary", () => askToOpen(polls, poll)),
    draft && action(t("pollEdit"), "edit plain", () => editPoll(loop, poll)),
    !draft && !closed && endButtons(loop, poll, feedback, "poll"),
    closed && projectButton(loop, poll),
    (draft || (closed && !polls)) && action(t("delete"), "delete plain caution", () => remove(loop, poll)));
}

/**
 * @param {AgendaLoop} loop
 * @param {Poll} poll
 */
async function remove(loop, poll) {
  const form = editorForm(loop.state, poll);
  const [question, consequence] = poll.opened ? [t("pollDeleteQuestion"), t("pollDeleteHint")]
    : [t("pollDeletePrepared", { question: poll.question }), t("deleteFileConsequence")];
  const pending = () => (isChanged(loop.state, form) ? [t("pollEditUnsaved")] : []);
  if (!await confirmed(question, consequence, t("delete"), pending)) return;
  await loop.perform(removePoll, poll);
  for (const key of [form.key, termsKey(poll), ticksForm(poll).key]) loop.update(discardDraft, { key });
}
