// The part of a run that takes place in the call.
import { all } from "../../../lib/deployment.mjs";
import { chatEpisodes } from "./chat.mjs";
import { rollCallEpisodes, seatMembers } from "./rollcall.mjs";
import { Rooms } from "./rooms.mjs";

/**
 * @param {import("./stage.mjs").Stage} stage
 * @returns {Promise<import("./plan.mjs").Part>}
 */
export async function openCall(stage) {
  const { server, users } = stage, rooms = new Rooms(stage);
  await seatMembers(stage);
  await rooms.settle();
  return {
    episodes: (random) => [...chatEpisodes(stage, rooms, random), ...rollCallEpisodes(stage, rooms)],
    async reset() {
      const { current } = await server.get("polls");
      if (current?.state === "open") await server.post(`polls/${current.id}/cancel`);
      await all(users.map((user) => user.join(server.path)));
      await rooms.gather();
    },
  };
}
