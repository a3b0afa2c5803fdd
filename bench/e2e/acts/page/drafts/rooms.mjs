// Opens and closes groups, moves the users between them, and knows who is where.
import { until } from "../../../lib/check.mjs";
import { all } from "../../../lib/deployment.mjs";

const MAIN_ROOM = "";

export class Rooms {
  #stage;
  /** The ID of each user's group. */
  #places = new Map();
  #groups = [];

  /** @param {import("./stage.mjs").Stage} stage */
  constructor(stage) {
    this.#stage = stage;
  }

  /** @param {import("./user.mjs").User} user */
  of(user) { return this.#places.get(user) ?? MAIN_ROOM; }

  /** Returns the others in a user's room. */
  companyOf(user) { return this.#stage.users.filter((other) => other !== user && this.of(other) === this.of(user)); }

  /**
   * Takes a user to another room. Their company changes too, by which their screen shows that they have arrived.
   * @param {import("./plan.mjs").Random} random
   * @param {import("./user.mjs").User} user
   */
  async move(random, user) {
    const { server, users, journal } = this.#stage, other = random.pick(users.filter((one) => one !== user));
    const closes = random.below(2) === 0 && this.of(user) !== MAIN_ROOM;
    if (this.#groups.length === 0) return this.#open(random.pick([[user], [user, other]]));
    const inside = (room) => users.filter((one) => one !== user && this.of(one) === room).length;
    const rooms = [MAIN_ROOM, ...this.#groups].filter((room) =>
      room !== this.of(user) && inside(room) < users.length - 1 && inside(room) + inside(this.of(user)) > 0);
    if (closes || rooms.length === 0) {
      const stays = this.of(user) === MAIN_ROOM;
      await this.gather();
      return stays ? this.#open([user]) : undefined;
    }
    const group = random.pick(rooms);
    journal.note(`${user.name} is moved to ${group ? `group ${this.#groups.indexOf(group) + 1}` : "the main room"}`);
    await server.post("groups/assign", { identity: (await this.#idsOf([user]))[0], group });
    this.#places.set(user, group);
    return this.settle();
  }

  async #idsOf(users) {
    const { people } = await this.#stage.server.get("groups?people");
    return users.map((user) => people.find(({ name }) => name.includes(user.name)).id);
  }

  /** Opens a group for some users, and one for the rest. */
  async #open(first) {
    const { server, users, journal } = this.#stage, members = [first, users.filter((user) => !first.includes(user))];
    journal.note(`groups open: ${members.map((group) => group.map(({ name }) => name).join(" and ")).join(", ")}`);
    const ids = await all(members.map((group) => this.#idsOf(group)));
    await server.post("groups/open", { groups: ids.map((group, i) => ({ name: `Group ${i + 1}`, members: group })) });
    this.#groups = (await server.get("groups")).groups.map(({ id }) => id);
    for (const user of users) this.#places.set(user, this.#groups[first.includes(user) ? 0 : 1]);
    await this.settle();
  }

  /** Closes the groups, if they are open. */
  async gather() {
    if (this.#groups.length === 0) return;
    this.#stage.journal.note("the groups close");
    this.#groups = [];
    this.#places.clear();
    await this.#stage.server.post("groups/close");
    await this.settle();
  }

  /** @param {import("./user.mjs").User} user */
  async rejoin(user) {
    user.note("loads the page, and joins again");
    await user.join(this.#stage.server.path);
    await this.settle();
  }

  /** Waits until each user's tiles show their company. */
  settle() {
    const { users } = this.#stage;
    return all(users.map((user) => until(`${user.name} sees who is in the room`, 4, async () => {
      const tiles = (await user.page.locator("#grid .who").allTextContents()).join(), company = this.companyOf(user);
      return users.every((other) => other === user || tiles.includes(other.name) === company.includes(other))
        && !await user.reads("#banner") || tiles;
    })));
  }
}
