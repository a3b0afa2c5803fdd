// What users and the backend do during a burst.

/** Calls the server API through the load balancer, and records the call. describe adds fields from the response. */
async function call(burst, region, name, request, fields, describe = () => {}) {
  const [node, since] = [burst.rig.balancer.pick(region).region, Date.now()];
  const outcome = await burst.rig.api(node, name, request).then(describe, (err) => ({ error: err.message }));
  burst.record({ kind: "call", name, node, since, room: request.room, ...fields, ...outcome });
}

/** Returns an action on a participant's current session. build returns the request, the event's fields and describe. */
const onSession = (name, build) => async (burst, step) => {
  const { identity } = step;
  const { sid, room, track } = await burst.rig.users[identity].ask("session");
  if (!sid) return;
  const [request, fields, describe] = build({ ...step, track, side: burst.side });
  await call(burst, step.node, name, { room, identity, ...request }, { identity, sid, ...fields }, describe);
};

const updated = ({ sid }) => ({ sid });

/** @type {Record<string, (burst: import("./burst.mjs").Burst, step: import("./schedule.mjs").Step) => Promise<unknown>>} */
export const actions = {
  reload: (burst, { identity }) => burst.join(identity),
  leave: (burst, { identity }) => burst.rig.users[identity].reload(),
  toggleMute: (burst, { identity }) => burst.rig.users[identity].start("toggleMute"),
  togglePublication: (burst, { identity, variant }) => burst.rig.users[identity].start("togglePublication", variant ? "camera" : "microphone"),

  hostMute: onSession("MutePublishedTrack", ({ track }) => [{ track_sid: track, muted: true }, { track }]),
  setRole: onSession("UpdateParticipant", ({ at, variant }) => {
    const role = variant ? "" : `role-${at}`;
    return [{ attributes: { role } }, { key: "role", value: role }, updated];
  }),
  setMetadata: onSession("UpdateParticipant", ({ at }) => [{ metadata: `${at}` }, { key: "metadata", value: `${at}` }, updated]),
  move: onSession("MoveParticipant", ({ side }) => [{ destination_room: side }, { value: side }]),
  remove: onSession("RemoveParticipant", () => []),
  sendData: (burst, { node, at }) => call(burst, node, "SendData", { room: burst.main, data: btoa(`api:${at}`) }, { id: `api:${at}` }),
  roomMetadata: (burst, { node, at }) =>
    call(burst, node, "UpdateRoomMetadata", { room: burst.main, metadata: `${at}` }, { value: `${at}` }, ({ sid }) => ({ roomSid: sid })),
  async deleteRoom(burst, { node, identity }) {
    await call(burst, node, "DeleteRoom", { room: burst.main });
    await Promise.all([...new Set([identity, "ada"])].map((name) => burst.join(name)));
  },
  claimPIN(burst, { node, peer, at }) {
    const pin = `${burst.schedule.seed}${String(at).padStart(5, "0")}`;
    return Promise.all([node, peer].map((region) => {
      const request = { dispatch_rule: { rule: { dispatch_rule_direct: { room_name: region, pin } } } };
      return call(burst, region, "CreateSIPDispatchRule", request, { value: pin }, (rule) => ({ key: `rule/${rule.sip_dispatch_rule_id}` }));
    }));
  },
};
