// The acts that run before every merge.
import demoPage from "./demo-page.mjs";
import firefox from "./firefox.mjs";
import hungNode from "./hung-node.mjs";
import join from "./join.mjs";
import meshRouting from "./mesh-routing.mjs";
import messagesAndMute from "./messages-and-mute.mjs";
import permissions from "./permissions.mjs";
import serviceFailover from "./service-failover.mjs";
import streamsAndRPC from "./streams-and-rpc.mjs";
import subscriptions from "./subscriptions.mjs";
import tokensAndLeaving from "./tokens-and-leaving.mjs";

/** @type {import("../../lib/groups.mjs").Act[]} */
export default [
  {
    name: "three-node-meeting",
    dev: true,
    cases: [...join, ...meshRouting, ...messagesAndMute, ...streamsAndRPC, ...subscriptions, ...permissions, ...tokensAndLeaving],
  },
  { name: "demo-page", dev: true, stopsNode: true, cases: demoPage },
  { name: "firefox", cases: firefox },
  serviceFailover,
  hungNode,
];
