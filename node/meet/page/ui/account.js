// @ts-check
// The controls that sign in and out.
import { t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { actionButton, box, link } from "../../../web/page/ui/widgets.js";
import { forgetHostLink, signInURL } from "../state/account.js";
import { languageButton } from "./languages.js";

/**
 * @param {import("../state/account.js").Account} account
 * @param {import("../../../web/page/state/feedback.js").Feedback} feedback
 */
export function accountMenu(account, feedback) {
  const { session } = account.state, user = session?.user;
  return box("row end",
    user && h("span", { id: "account", title: user.email }, user.name),
    session && languageButton(),
    user ? actionButton(feedback, t("signOut"), { id: "sign-out" }, () => account.signOut())
      : session?.provider && link(t("signIn"), { id: "sign-in" }, signInURL()));
}

/** @param {{name: string}} provider */
export const providerLink = ({ name }) =>
  link(name ? t("signInWith", { name }) : t("signIn"), { id: "sign-in-provider", class: "primary large" }, signInURL());

/** @param {Parameters<typeof forgetHostLink>[0]} context */
export const forgetButton = (context) => context.meeting.host_link &&
  actionButton(context.feedback, t("forgetHost"), { id: "forget-host", class: "plain" }, () => forgetHostLink(context));
