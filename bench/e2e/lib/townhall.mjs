// An organisation's nodes, provider, administrator and browsers.
import { execFile } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import path from "node:path";
import { DESKTOP, KeyboardUser } from "./accessibility.mjs";
import { open } from "./browser.mjs";
import { assert, until } from "./check.mjs";
import { Deployment } from "./deployment.mjs";
import { startProxy } from "./identityproviders.mjs";
import { start } from "./program.mjs";

/** @type {(text: string, ...wanted: string[]) => void} */
export const says = (text, ...wanted) => wanted.forEach((part) => assert(text.includes(part), `"${part}" is missing from:\n${text}`));

export class TownHall {
  findings = new Set();

  /**
   * @param {object} ctx the act's context
   * @param {import("./identityproviders.mjs").Starter} startProvider
   * @param {string[]} regions
   * @param {object} rules of meetings.oidc
   * @returns {Promise<TownHall>}
   */
  static async open(ctx, startProvider, regions, rules) {
    const hall = Object.assign(new TownHall(), { ctx });
    hall.deployment = await Deployment.start(ctx, {
      regions, clientSites: ["chromium"], pathOf: () => ({ rtt: 10 }),
      async settings({ network, region }) {
        hall.origin = `http://${network.sites.paris.ipv4}:7880`;
        hall.provider ??= await startProvider(ctx, await startProxy(ctx, network), hall.origin);
        return { audit: { dir: hall.auditDir(region) }, meetings: { oidc: { ...hall.provider.oidc, ...rules } } };
      },
    });
    return hall;
  }

  /** @type {(region: string) => string} */
  auditDir = (region) => path.join(this.ctx.out, `${this.ctx.room}-audit-${region}`);

  /** @type {(region: string) => string} */
  configFile = (region) => path.join(this.deployment.dir, region, "node.yaml");

  /**
   * Runs maille on a node's machine, and returns all of its output, whatever the exit code.
   * @type {(region: string, ...args: string[]) => Promise<string>}
   */
  run = (region, ...args) => new Promise((resolve) => {
    const [program, ...rest] = this.deployment.network.sites[region].command(this.ctx.binary, ...args);
    execFile(program, rest, (_err, stdout, stderr) => resolve(stdout + stderr));
  });

  /** @param {(meetings: object) => void} change edits that section on every node, which then reloads it */
  async configure(change) {
    for (const region of this.deployment.regions) {
      const config = JSON.parse(await readFile(this.configFile(region), "utf8"));
      change(config.meetings);
      await writeFile(this.configFile(region), JSON.stringify(config));
      const printed = await this.run(region, "node", "reload");
      assert(printed.includes("meetings.") && !printed.includes("restart"), printed);
    }
  }

  /**
   * @param {string} name
   * @param {string} url
   * @returns {Promise<KeyboardUser>}
   */
  async browse(name, url, browser = this.deployment.chromium()) {
    const storageState = { cookies: [], origins: [{ origin: this.origin, localStorage: [{ name: "maille.camera", value: "off" }] }] }; // saves CPU time
    const view = await open(await browser, name, url, this.deployment.out, { ...DESKTOP, ignoreHTTPSErrors: true, storageState });
    this.ctx.guests.push({ view });
    return new KeyboardUser(view, this.findings, this.deployment.out);
  }

  /** @type {(account: string) => Promise<KeyboardUser>} */
  signIn = async (account) => {
    const user = await this.browse(account, `${this.origin}/m/`);
    await user.page.click("#sign-in");
    await this.provider.logIn(user.page, account);
    await user.sees("#home");
    return user;
  };

  /** @type {(account: string) => Promise<string>} */
  testSignIn = async (account) => {
    const [program, ...args] = this.deployment.network.sites.paris.command(this.ctx.binary, "meeting", "test-sign-in");
    const command = start(this.ctx, `test-${account}`, program, args);
    await until("the command prints a link", 10, () => command.printed.includes("test=") || command.printed);
    const { page } = await this.browse(`test-${account}`, command.printed.match(/\S+test=\S+/)[0]);
    await this.provider.logIn(page, account);
    await command.ended;
    return command.printed;
  };
}
