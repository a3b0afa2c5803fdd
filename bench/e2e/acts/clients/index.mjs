// LiveKit's client, server and agent SDKs, and the built-in page.
import agentDispatch from "./agent-dispatch.mjs";
import backgroundTab from "./background-tab.mjs";
import builtInPage, { parting } from "./built-in-page.mjs";
import clientRaces from "./client-races.mjs";
import handsAndReactions from "./hands-and-reactions.mjs";
import migrationMidOffer from "./migration-mid-offer.mjs";
import oldClient from "./old-client.mjs";
import reactComponents from "./react-components.mjs";
import reconnects from "./reconnects.mjs";
import roomSettings from "./room-settings.mjs";
import sdkEncryption from "./sdk-encryption.mjs";
import sdkFailover from "./sdk-failover.mjs";
import serverAPI from "./server-api.mjs";
import serverSDKs from "./server-sdks.mjs";
import versionGatedFeatures from "./version-gated-features.mjs";

/** @type {import("../../lib/groups.mjs").Act[]} */
export default [
  { name: "built-in-page", dev: true, cases: [...builtInPage, ...handsAndReactions, ...parting, ...backgroundTab] },
  { name: "reconnects", dev: true, cases: reconnects },
  { name: "migration-mid-offer", dev: true, cases: migrationMidOffer },
  { name: "client-races", dev: true, cases: clientRaces },
  { name: "server-api", dev: true, cases: serverAPI },
  { name: "agent-dispatch", dev: true, cases: agentDispatch },
  { name: "version-gated-features", dev: true, cases: versionGatedFeatures },
  { name: "sdk-encryption", dev: true, cases: sdkEncryption },
  { name: "react-components", dev: true, cases: reactComponents },
  { name: "room-settings", cases: roomSettings },
  { name: "old-client", cases: oldClient },
  { name: "server-sdks", cases: serverSDKs },
  { name: "sdk-failover", cases: sdkFailover },
];
