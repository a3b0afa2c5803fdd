// @ts-check
// The controls that sign in and out.
import { forgetDrafts, hasDrafts } from "../../../web/page/browser/keptdrafts.js";
import { t } from "../../../web/page/i18n.js";
import { confirmed } from "../../../web/page/ui/dialogs.js";
import { h } from "../../../web/page/ui/elements.js";
import { actionButton, box, link } from "../../../web/page/ui/widgets.js";
import { request } from "../client/api.js";
import { isEncrypted, meetingIn, screenPath } from "../client/links.js";
import { forgetHostLink, signOut, startAccount } from "../state/account.js";
import { HOME } from "../state/context.js";
import { languageButton } from "./languages.js";

/** @import { MeetingContext } from "../state/context.js" */

/** A document has one, for all of its screens. */
export const account = startAccount({
  request,
  depart(url) {
    forgetDrafts();
    location.assign(url);
  },
}, new AbortController().signal);

/** @param {string} next where the sign-in ends */
const signInURL = (next) => `/auth/signin?${new URLSearchParams({ next, host: location.host })}`;

/** The drafts of an encrypted meeting are only in this document's memory, so the user must not leave it. */
const needsAnotherTab = () => isEncrypted(meetingIn(location.pathname)) && hasDrafts();

/**
 * @param {string} label
 * @param {Parameters<typeof link>[1]} props
 */
const signInLink = (label, props) => (needsAnotherTab()
  ? link(label, { ...props, target: "_blank" }, signInURL(HOME)) : link(label, props, signInURL(screenPath(location))));

async function askAndSignOut() {
  const agreed = !hasDrafts() || await confirmed(t("signOutQuestion"), t("signOutLosesDrafts"), t("signOut"));
  if (agreed) await account.perform(signOut);
}

/** @param {import("../../../web/page/state/feedback.js").Feedback} feedback */
export function accountMenu(feedback) {
  const { session } = account.state, user = session?.user;
  return h("div", { class: "row end", "data-focus-fallback": "sign-in sign-out" },
    user && h("span", { id: "account", title: user.email }, user.name),
    session && languageButton(),
    user ? actionButton(feedback, t("signOut"), { id: "sign-out" }, askAndSignOut)
      : session?.provider && signInLink(t("signIn"), { id: "sign-in" }));
}

/** It is a live region, so draw it in any case. */
export function lapseNotice() {
  const advice = () => hasDrafts() && t(needsAnotherTab() ? "signInInAnotherTab" : "signInKeepsDrafts");
  return h("div", { id: "lapse", role: "status" },
    account.state.lapsed && box("alert calm", [t("signInLapsed"), advice()].filter(Boolean).join(" ")));
}

/** @param {{name: string}} provider */
export const providerLink = ({ name }) =>
  signInLink(name ? t("signInWith", { name }) : t("signIn"), { id: "sign-in-provider", class: "primary large" });

/** @param {Pick<MeetingContext, "feedback" | "meeting" | "navigate">} context */
export const forgetButton = ({ feedback, meeting, navigate }) => meeting.host_link &&
  actionButton(feedback, t("forgetHost"), { id: "forget-host", class: "plain" }, async () => {
    await account.perform(forgetHostLink, meeting.id);
    await navigate(HOME);
    feedback.confirm(t("hostForgotten"));
  });
