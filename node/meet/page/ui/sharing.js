// @ts-check
// The hosts' controls that share the files of one call by links.
import { t } from "../../../web/page/i18n.js";
import { isChanged } from "../../../web/page/state/drafts.js";
import { confirmed } from "../../../web/page/ui/dialogs.js";
import { bindForm, unsavedChanges } from "../../../web/page/ui/drafts.js";
import { h, memo } from "../../../web/page/ui/elements.js";
import { actionButton, box, checkbox, feedbackArea, hint } from "../../../web/page/ui/widgets.js";
import { nameOfFile } from "../state/files.js";
import { randomText } from "../state/random.js";
import { saveLink, toggleNewLink, unshare } from "../state/sharing.js";
import { linkField } from "./invitation.js";

/** @import { Link } from "../state/sharing.js" */
/** @import { HostView } from "./recordings.js" */

/**
 * @param {HostView} view
 * @param {import("../state/calls.js").Call} call
 */
export function linkCards(view, call) {
  const { links: { [call.key]: links }, drafts, opened } = view.loop.state;
  return box("stack tight", links.map((link) => {
    const { share, form: { key } } = link;
    return memo(key, [link, drafts[key], opened[key], view.feedbackOf(key).state],
      () => (share ? linkCard(view, link, share) : newLink(view, link, links.length > 1)));
  }));
}

/**
 * @param {HostView} view
 * @param {Link} link
 */
function fileChoices({ loop }, { choices, unapproved, form }) {
  const controls = bindForm(loop, form);
  /** @param {string} kind */
  const has = (kind) => choices.some((item) => item.kind === kind && controls.values[item.id]);
  const hasTranscript = [...choices, ...unapproved].some(({ kind }) => kind === "transcript");
  return h("fieldset", { class: "stack tight" },
    h("legend", {}, t("shareFiles")),
    box("row",
      choices.map((item) =>
        checkbox(nameOfFile(item), controls.checkbox(item.id), { key: item.id, "data-file": item.kind })),
      unapproved.map((item) =>
        checkbox(t("shareUnapproved", { name: nameOfFile(item) }), { disabled: true }, { key: item.id }))),
    has("recording") && hasTranscript && !has("transcript") && hint(t("shareSubtitles")));
}

/**
 * @param {HostView} view
 * @param {Link} link
 * @param {boolean} another the call has a link already
 */
function newLink(view, link, another) {
  const { loop, context } = view, { form } = link, feedback = view.feedbackOf(form.key);
  const id = form.key.replaceAll(" ", "-");
  async function create() {
    await loop.perform(saveLink, link, randomText());
    context.feedback.confirm(t("shareCreated"));
  }
  /** @type {import("../../../web/page/ui/elements.js").Props} */
  const props = {
    class: "new-link card", "data-focus-fallback": id, open: loop.state.opened[form.key] ?? isChanged(loop.state, form),
    ontoggle: (event) => loop.update(toggleNewLink, link, event.target.open),
  };
  return h("details", props,
    h("summary", { id }, t(another ? "shareAnother" : "share")),
    box("stack tight", fileChoices(view, link), feedbackArea(feedback),
      box("row spread", hint(t("shareHint")),
        actionButton(feedback, t("shareCreate"), { class: "share primary", icon: "invite" }, create))));
}

/**
 * @param {HostView} view
 * @param {Link} link
 * @param {import("../state/sharing.js").Share} share
 */
function linkCard(view, link, share) {
  const { loop, context } = view, { form, choices } = link, feedback = view.feedbackOf(form.key);
  const kinds = choices.filter(({ id }) => form.stored[id]).map(({ kind }) => t(`kind_${kind}`));
  const id = `share-${share.id}`, files = [...new Set(kinds)].join(", ");
  async function save() {
    await loop.perform(saveLink, link, "");
    context.feedback.confirm(t("changesSaved"));
  }
  async function end() {
    const pending = () => (isChanged(loop.state, form) ? [t("pendingLinkChanges")] : []);
    if (!await confirmed(t("unshareQuestion"), t("unshareConsequence"), t("unshare"), pending)) return;
    await loop.perform(unshare, share);
    context.feedback.confirm(t("unshared"));
  }
  return h("div", { class: "share-link card stack tight", "data-focus-fallback": id },
    linkField(id, t("shareLink", { files }), location.origin + share.path, context.feedback),
    fileChoices(view, link),
    feedbackArea(feedback),
    box("row spread", hint(t("shareHint")), box("row",
      unsavedChanges(loop, form),
      isChanged(loop.state, form) && actionButton(feedback, t("saveChanges"), { class: "save-link primary" }, save),
      actionButton(feedback, t("unshare"), { class: "unshare caution" }, end))));
}
