// Checks the KEMs that each browser uses against Go's crypto/hpke.
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import path from "node:path";
import { launchFirefox, open } from "../../lib/browser.mjs";
import { file } from "../../lib/site.mjs";
import { agreeWithGo, endpointOf } from "./peer.mjs";
import { deploy } from "./rig.mjs";

const EVERYWHERE = ["classicalKem", "libraryHybridKem"];

/** Serves the page's modules, and the libraries as a node serves them. */
async function serveModules(ctx) {
  const deployment = await deploy(ctx, { regions: ["paris"], clientSites: [] });
  const server = createServer(async ({ url }, response) => {
    const source = () => readFile(file(`../../node/web/page/client/encryption/${path.basename(url)}`));
    const library = async () => (await fetch(deployment.nodes.paris.http + url)).text();
    response.setHeader("Content-Type", url.endsWith(".js") ? "text/javascript" : "text/html");
    response.end(url.startsWith("/assets/") ? await library() : await source().catch(() => ""));
  });
  await new Promise((resolve) => { server.listen(0, "127.0.0.1", resolve); });
  ctx.undo.push(async () => server.close().closeAllConnections());
  ctx.origin = `http://127.0.0.1:${server.address().port}/`;
}

const check = (name, kems) => async (ctx) => {
  const browser = name === "Firefox" ? await launchFirefox() : ctx.browser;
  if (browser !== ctx.browser) ctx.undo.push(() => browser.close());
  const view = await open(browser, name, ctx.origin, ctx.out, { watch: false });
  ctx.guests.push({ view });
  for (const kem of kems) {
    await view.page.evaluate(`(async () => {
      const [hpke, kems, ...library] = await Promise.all(["/hpke.js", "/kem.js", "/assets/libraries/pq-ml-kem.js",
        "/assets/libraries/hashes-sha3.js"].map((url) => import(url)));
      globalThis.endpoint = (${endpointOf})(hpke, await kems.${kem}(Object.assign({}, ...library)));
    })()`);
    await agreeWithGo((...call) =>
      view.page.evaluate(([method, ...args]) => globalThis.endpoint[method](...args), call));
  }
};

export default {
  name: "encryption-kems",
  cases: [
    { name: "a node serves the libraries", vital: true, run: serveModules },
    { name: "Chromium agrees with Go", run: check("Chromium", [...EVERYWHERE, "nativeHybridKem"]) },
    { name: "Firefox agrees with Go", run: check("Firefox", EVERYWHERE) },
  ].map((step) => ({ seconds: 60, ...step })),
};
