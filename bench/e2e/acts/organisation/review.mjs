// What a security and accessibility review looks for on the service's pages.
import { assert } from "../../lib/check.mjs";
import { says } from "../../lib/townhall.mjs";

const BARRIER = "Shared <b>screens</b> have no description.", OWN = "https://town.example/accessibility";

/**
 * @param {object} ctx the act's context
 * @returns {Promise<void>}
 */
export async function publishStatements({ hall }) {
  const visitor = await hall.browse("reviewer", `${hall.origin}/m/`), { page } = visitor;
  const securityTxt = () => fetch(`${hall.deployment.nodes.paris.http}/.well-known/security.txt`);
  await visitor.sees("#accessibility-status", "Accessibility: not compliant");
  assert((await securityTxt()).status === 404, "security.txt is served without a contact");

  await hall.configure((meetings) => Object.assign(meetings, {
    security_txt: { contacts: ["mailto:security@town.example"], expires: "2020-01-01" },
    accessibility: {
      status: "partial", organisation: "Example Town", contact_url: "mailto:access@town.example", date: "2027-03-01",
      audit: "82% of the criteria are met.\nTested with Firefox and Orca.", barriers: [BARRIER],
      plan_url: "https://town.example/plan",
    },
  }));
  says(await (await securityTxt()).text(), "Contact: mailto:security@town.example\nExpires: 2020-01-01T00:00:00Z");
  says(await hall.run("paris", "status"), "security.txt is stale");
  await page.goto(hall.origin + await page.getAttribute("#accessibility-status", "href"));
  await visitor.check("statement", "#accessibility", "partially compliant");
  says(await page.innerText("main"), "Example Town", "82%", BARRIER, "2027", "access@town.example", "Défenseur");

  await hall.configure((meetings) => {
    meetings.brand = { accessibility_url: OWN };
  });
  await page.reload();
  await visitor.sees(`#accessibility-status[href="${OWN}"]`, "partially compliant");
  await visitor.sees(`main a[href="${OWN}"]`);
}
