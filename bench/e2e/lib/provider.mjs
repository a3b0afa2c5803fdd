// An OpenID provider on loopback: npm's oidc-provider, with its defaults or with ProConnect's rules. Its login page
// accepts any email address.
import { generateKeyPairSync, randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import Provider from "oidc-provider";

const LIFETIME_S = 3600;

/** ProConnect accepts these parameters, and refuses unknown ones. Only those of PKCE are optional there. */
const PROCONNECT_PARAMETERS = {
  "/auth": "acr_values client_id code_challenge code_challenge_method nonce redirect_uri response_type scope state",
  "/session/end": "id_token_hint post_logout_redirect_uri state",
};

/** Returns why ProConnect would reject a request that oidc-provider accepts, if it would. */
function proConnectObjection(request, { pathname, searchParams }) {
  if (pathname === "/token" && request.headers.authorization) return "the client secret must be in the body";
  const expected = PROCONNECT_PARAMETERS[pathname];
  if (!expected) return "";
  if ([...searchParams.keys()].sort().join(" ") !== expected) return `the parameters must be ${expected}`;
  return ["state", "nonce"].some((name) => searchParams.get(name)?.length < 32) ? "state and nonce must have 32 characters" : "";
}

const profiles = {
  standard: () => ({
    settings: { claims: { profile: ["name"], email: ["email", "email_verified"] }, pkce: { required: () => true } },
  }),
  proconnect: (algorithm) => ({
    client: { token_endpoint_auth_method: "client_secret_post", userinfo_signed_response_alg: algorithm },
    settings: {
      claims: Object.fromEntries(["given_name", "usual_name", "email", "uid", "siret"].map((claim) => [claim, [claim]])),
      acrValues: ["eidas1"],
      pkce: { required: () => false },
    },
    objection: proConnectObjection,
  }),
};

const html = (body) => `<!doctype html><html lang="en"><title>Provider</title><link rel="icon" href="data:,">${body}`;
const privateKey = (type, options) => generateKeyPairSync(type, options).privateKey.export({ format: "jwk" });

function findAccount(_ctx, email) {
  const [login] = email.split("@");
  const names = { name: `Test ${login}`, given_name: "Test", usual_name: login };
  return { accountId: email, claims: () => ({ sub: email, email, email_verified: true, uid: login, siret: "00000000000000", ...names }) };
}

async function logIn(provider, request, response) {
  const { params } = await provider.interactionDetails(request, response);
  if (request.method === "GET") {
    response.setHeader("Content-Type", "text/html").end(html(`<form method="post"><input name="email"><button id="log-in">Log in</button></form>`));
    return;
  }
  const accountId = new URLSearchParams(await text(request)).get("email");
  const grant = new provider.Grant({ accountId, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  await provider.interactionFinished(request, response, { login: { accountId, acr: params.acr_values }, consent: { grantId: await grant.save() } });
}

/**
 * Starts a provider. `oidc` in the result is the value of meetings.oidc, with which users of example.org can create meetings.
 * @param {string[]} origins at which browsers reach the nodes
 * @param {object} [options]
 * @param {"standard" | "proconnect"} [options.profile]
 * @param {"RS256" | "ES256" | "HS256"} [options.algorithm]
 * @param {{url: string, port: number}} [options.proxy] an HTTPS proxy, and the port to which it forwards
 * @returns {Promise<{oidc: object, close: () => Promise<void>}>}
 */
export async function startProvider(origins, { profile = "standard", algorithm = "RS256", proxy } = {}) {
  // Another address than the nodes', so that the redirect back is a cross-site navigation.
  const server = createServer().listen(proxy?.port ?? 0, proxy ? "127.0.0.1" : "127.0.0.2");
  await once(server, "listening");
  const issuer = proxy?.url ?? `http://127.0.0.2:${server.address().port}`;
  const credentials = { client_id: "maille", client_secret: randomBytes(32).toString("hex") };
  const { client, settings, objection } = profiles[profile](algorithm);
  const provider = new Provider(issuer, {
    ...settings,
    clients: [{
      ...credentials, ...client, id_token_signed_response_alg: algorithm,
      redirect_uris: origins.map((origin) => `${origin}/auth/callback`),
      post_logout_redirect_uris: origins.map((origin) => `${origin}/auth/signedout`),
    }],
    findAccount,
    cookies: { keys: [randomBytes(32).toString("hex")] },
    jwks: { keys: [privateKey("rsa", { modulusLength: 2048 }), privateKey("ec", { namedCurve: "P-256" })] },
    enabledJWA: { idTokenSigningAlgValues: [algorithm], userinfoSigningAlgValues: [algorithm] },
    ttl: Object.fromEntries(["AccessToken", "Grant", "IdToken", "Interaction", "Session"].map((kind) => [kind, LIFETIME_S])),
    // The default pages load fonts from the internet.
    renderError: (ctx, error) => void (ctx.body = JSON.stringify(error)),
    features: {
      devInteractions: { enabled: false },
      jwtUserinfo: { enabled: true },
      rpInitiatedLogout: {
        logoutSource: (ctx, form) => void (ctx.body = html(`${form}<button id="log-out" form="op.logoutForm" name="logout" value="yes">Log out</button>`)),
      },
    },
  });
  provider.proxy = Boolean(proxy);
  const serve = provider.callback();
  server.on("request", (request, response) => {
    const url = new URL(request.url, issuer);
    const reject = (why) => response.writeHead(400).end(String(why));
    const why = objection?.(request, url);
    if (why) reject(why);
    else if (url.pathname.startsWith("/interaction/")) logIn(provider, request, response).catch(reject);
    else serve(request, response);
  });
  return {
    oidc: { issuer, ...credentials, profile, creator_domains: ["example.org"] },
    close: () => new Promise((resolve) => server.close(() => resolve()).closeAllConnections()),
  };
}

/** Signs in from a page of the meeting service in Chromium. The user host@example.org is named "Test host". */
export async function signIn(page, email) {
  await page.click("#sign-in");
  await page.fill("input[name=email]", email);
  await page.click("#log-in");
  await page.waitForSelector("#account");
}
