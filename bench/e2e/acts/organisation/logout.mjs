// Keycloak's back-channel logout reaches one node, and ends sign-ins and calls on another.
import { assert } from "../../lib/check.mjs";

/**
 * @param {object} ctx the act's context, with the deputy's browser and a link to their meeting
 * @returns {Promise<void>}
 */
export async function logOutAtProvider({ hall, deputy: office, link, report }) {
  const { admin, oidc } = hall.provider;
  const [client] = await admin("GET", `/town/clients?clientId=${oidc.client_id}`);
  await admin("PUT", `/town/clients/${client.id}`, {
    frontchannelLogout: false,
    attributes: {
      "backchannel.logout.url": `${hall.deployment.nodes.lyon.http}/auth/backchannel-logout`,
      "backchannel.logout.session.required": "true",
    },
  });
  const home = await hall.signIn("deputy");
  for (const user of [office, home]) {
    await user.page.goto(link);
    await user.page.click("#go");
    await user.sees("#meeting");
  }
  const signedOut = async (user, how, act) => {
    const started = performance.now();
    await act();
    await user.sees("#outcome");
    report.figure(`from ${how} to the end of the call`, `${Math.round(performance.now() - started)} ms`);
    await user.page.goto(`${hall.origin}/m/`);
    await user.sees("#sign-in");
  };
  const stays = async (user, when) => {
    const session = await user.page.evaluate(async () => (await fetch("/m/api/session")).json());
    assert(session.user && await user.page.isVisible("#meeting"), `the other browser is signed out ${when}`);
  };

  const account = await home.page.context().newPage();
  await account.goto(`${oidc.issuer}/protocol/openid-connect/logout`);
  await signedOut(home, "the user's logout", () => account.click("#kc-logout"));
  await stays(office, "too");

  const [{ id }] = await admin("GET", "/town/users?username=deputy");
  await admin("PUT", `/town/users/${id}`, { enabled: false });
  await stays(office, "when the account is disabled, although the manual says that Keycloak sends no logout");
  await signedOut(office, "the administrator's logout", () => admin("POST", `/town/users/${id}/logout`));
}
