// Keycloak and LemonLDAP::NG as they are shipped, with only the client that the manual asks for. Each runs behind an HTTPS
// proxy in the first site.
import { execFileSync } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import http from "node:http";
import https from "node:https";
import path from "node:path";
import { assert, Skip, until } from "./check.mjs";
import { need, start } from "./program.mjs";

/** The proxy forwards to this port on loopback. */
export const PORT = 7875;
const LOCAL = `http://127.0.0.1:${PORT}`;
const CLIENT = { client_id: "maille", client_secret: "the-secret-of-this-client" };

/**
 * @typedef {object} Provider
 * @property {object} oidc the settings of the same name
 * @property {(page: import("playwright-core").Page, account: string) => Promise<void>} logIn
 * @property {typeof keycloakAdmin} [admin]
 */

/**
 * @typedef {(ctx: object, url: string, origin: string) => Promise<Provider>} Starter origin is that of the meeting service
 */

/**
 * Starts the proxy, whose certificate the nodes then trust.
 * @param {object} ctx
 * @param {import("../network/network.mjs").Network} network
 * @returns {Promise<string>} its URL
 */
export async function startProxy(ctx, network) {
  const { ipv4 } = network.sites.paris, file = path.join(ctx.out, `${ctx.room}.pem`);
  const pem = execFileSync("openssl", `req -x509 -newkey rsa:2048 -nodes -keyout - -subj /CN=provider -addext subjectAltName=IP:${ipv4}`.split(" "), { stdio: "pipe" });
  await writeFile(file, pem);
  const server = https.createServer({ key: pem, cert: pem }, (request, response) => {
    const options = { method: request.method, headers: { ...request.headers, "x-forwarded-proto": "https" }, agent: false };
    request.pipe(http.request(LOCAL + request.url, options, (answer) => answer.pipe(response.writeHead(answer.statusCode, answer.headers)))).on("error", () => response.destroy());
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const before = process.env.SSL_CERT_FILE ?? "";
  process.env.SSL_CERT_FILE = file;
  ctx.undo.push(() => {
    process.env.SSL_CERT_FILE = before;
    server.close().closeAllConnections();
  });
  return `https://${ipv4}:${await network.serve("paris", server.address().port)}`;
}

/** @type {(route: string) => Promise<void>} */
const ready = (route) => until("the provider answers", 40, () => fetch(`${LOCAL}${route}/.well-known/openid-configuration`).then((r) => r.ok || r.status, String));

/** Roles rather than people: the account, its name, and its domain. */
const ACCOUNTS = [["greffiere", "Greffière", "Déléguée", "town.example"], ["deputy", "Deputy", "Mayor", "town.example"], ["supplier", "Outside", "Supplier", "firm.example"]];

/**
 * Calls Keycloak's administration API below /admin/realms. Each call gets a new token, which lasts only a minute.
 * @type {(method: string, route: string, body?: object) => Promise<any>}
 */
async function keycloakAdmin(method, route, body) {
  const credentials = { grant_type: "password", client_id: "admin-cli", username: "admin", password: "admin" };
  const granted = await fetch(`${LOCAL}/realms/master/protocol/openid-connect/token`,
    { method: "POST", body: new URLSearchParams(credentials) });
  const { access_token: token } = await granted.json();
  const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json" };
  const response = await fetch(`${LOCAL}/admin/realms${route}`, { method, headers, body: JSON.stringify(body) });
  const text = await response.text();
  assert(response.ok, `Keycloak refuses ${method} ${route}: ${text}`);
  return text && JSON.parse(text);
}

/** @type {Starter} */
export async function startKeycloak(ctx, url, origin) {
  if (!process.env.KEYCLOAK) throw new Skip("needs KEYCLOAK=/path/to/bin/kc.sh");
  start(ctx, "keycloak", process.env.KEYCLOAK, ["start-dev", "--db=dev-mem", "--http-host=127.0.0.1", `--http-port=${PORT}`, `--hostname=${url}`, "--proxy-headers=xforwarded"],
    { KC_BOOTSTRAP_ADMIN_USERNAME: "admin", KC_BOOTSTRAP_ADMIN_PASSWORD: "admin", JAVA_OPTS_APPEND: "-XX:TieredStopAtLevel=1" });
  await ready("/realms/master");
  const realm = {
    realm: "town", enabled: true, roles: { realm: [{ name: "chair" }] },
    clients: [{
      clientId: CLIENT.client_id, secret: CLIENT.client_secret, redirectUris: [`${origin}/auth/callback`], attributes: { "post.logout.redirect.uris": `${origin}/auth/signedout` },
    }],
    users: ACCOUNTS.map(([username, firstName, lastName, domain]) => ({
      username, firstName, lastName, email: `${username}@${domain}`, enabled: true, credentials: [{ type: "password", value: username }], realmRoles: username === "deputy" ? ["chair"] : [],
    })),
  };
  await keycloakAdmin("POST", "", realm);
  return {
    oidc: { issuer: `${url}/realms/town`, ...CLIENT },
    admin: keycloakAdmin,
    async logIn(page, account) {
      for (const field of ["#username", "#password"]) await page.fill(field, account);
      await page.click("#kc-login");
    },
  };
}

const PORTAL = `use Plack::Builder; use Lemonldap::NG::Portal::Main;
  builder { enable "Static", path => qr{^/static/}, root => "/usr/share/lemonldap-ng/portal/htdocs"; Lemonldap::NG::Portal::Main->run({}) }`;

/**
 * It runs on a copy of the package's configuration, which has demonstration accounts.
 * @type {Starter}
 */
export async function startLemonLDAP(ctx, url, origin) {
  need("plackup", "libplack-perl");
  const dir = path.join(ctx.out, `${ctx.room}-state`), ini = path.join(dir, "lemonldap-ng.ini");
  const moved = async (file) => (await readFile(file, "utf8")).replaceAll("/var/lib/lemonldap-ng", dir);
  for (const name of ["conf", "sessions/lock", "psessions/lock", "notifications"]) await mkdir(path.join(dir, name), { recursive: true });
  await writeFile(ini, await moved("/etc/lemonldap-ng/lemonldap-ng.ini"));
  const keys = generateKeyPairSync("rsa", { modulusLength: 2048, publicKeyEncoding: { type: "spki", format: "pem" }, privateKeyEncoding: { type: "pkcs1", format: "pem" } });
  const options = {
    ClientID: CLIENT.client_id, ClientSecret: CLIENT.client_secret, RedirectUris: `${origin}/auth/callback`, PostLogoutRedirectUris: `${origin}/auth/signedout`,
    IDTokenSignAlg: "HS512", // the Manager's default for a new relying party, like the exported attributes
  };
  await writeFile(path.join(dir, "conf/lmConf-1.json"), JSON.stringify({
    ...JSON.parse(await moved("/var/lib/lemonldap-ng/conf/lmConf-1.json")),
    portal: `${url}/`, domain: new URL(url).hostname, key: "test", issuerDBOpenIDConnectActivation: 1, oidcServicePrivateKeySig: keys.privateKey, oidcServicePublicKeySig: keys.publicKey,
    oidcRPMetaDataOptions: { maille: Object.fromEntries(Object.entries(options).map(([name, value]) => [`oidcRPMetaDataOptions${name}`, value])) },
    oidcRPMetaDataExportedVars: { maille: { email: "mail", name: "cn", preferred_username: "uid" } },
  }));
  start(ctx, "lemonldap", "plackup", ["--env", "deployment", "--listen", `127.0.0.1:${PORT}`, "-e", PORTAL], { LLNG_DEFAULTCONFFILE: ini, LLNG_DEFAULTLOGGER: "Lemonldap::NG::Common::Logger::Std" });
  await ready("");
  return {
    oidc: { issuer: `${url}/`, ...CLIENT },
    async logIn(page, account) {
      for (const field of ["user", "password"]) await page.fill(`input[name=${field}]`, account);
      await page.keyboard.press("Enter");
      await page.click("form:has(#confirm) [type=submit]"); // consent
    },
  };
}
