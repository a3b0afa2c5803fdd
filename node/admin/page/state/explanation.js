// @ts-check
// Why a participant is on a node: what each node of a room would now cost for a participant from a region.
import { Store } from "../../../web/page/state/store.js";
import { get } from "../client/api.js";

/** @typedef {{region: string, costs: import("../client/types.js").Cost[], error: string}} State */

/** @extends {Store<State>} */
export class Explanation extends Store {
  #room;
  #requests = 0;

  /** @param {string} room */
  constructor(room) {
    super({ region: "", costs: [], error: "" });
    this.#room = room;
  }

  /** @param {string} region */
  async load(region) {
    const turn = ++this.#requests;
    const result = await get("explain", { room: this.#room, region })
      .then(({ nodes = [] }) => ({ region, costs: nodes, error: "" }), (err) => ({ error: err.message }));
    if (turn === this.#requests) this.set(result);
  }
}
