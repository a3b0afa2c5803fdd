// Package agent assigns jobs to agent workers. Agents are programs that join rooms as participants, for example to
// produce subtitles or to talk. The package implements the worker protocol of LiveKit's server.
//
// # How agents are dispatched to a room
//
//  1. handler.go: Service.ServeHTTP accepts a worker's connection to /agent, on any node. signal.Socket limits what
//     the worker can send.
//  2. worker.go: Service.register adds the worker to the node's set of workers.
//  3. workers.go: Service.broadcastWorkers sends the list of this node's workers and their load to all other nodes, so
//     that every node knows every worker. The lists change every few seconds and need not be durable, so they are sent
//     over the links instead of being stored.
//  4. dispatch.go: Service.create stores a backend's dispatch. Dispatches that are part of a room's settings are in the
//     room's record.
//  5. pass.go: Service.reconcile runs every second, and shortly after each change. Each node handles the rooms for which
//     Service.assigns is true. jobplan.Steps returns the jobs that need a worker.
//  6. assign.go: Service.offerInTurn offers the job to one worker at a time, least loaded first. Before the first
//     offer, a run of the job is stored.
//  7. offer.go: Service.Offer runs on the worker's node and sends the offer to the worker. If the worker accepts the
//     job, it receives a token for the room.
//
// # Failure handling
//
// A run's entry in the store records which worker has the job. If two nodes write the entry concurrently, the
// later write wins on all nodes, so the nodes eventually agree. A worker's node terminates any run that the entry no
// longer refers to.
//
// If a worker is gone and its agent is not in the room, the job is reassigned to another worker. An agent that is still
// in the room keeps running, because it has its own connection. Its worker can reconnect to another node and claim the
// job.
//
// A worker can only claim a job that matches its registration, and only once the job's previous connection has closed
// (jobs.go). While it runs a job, it can request further tokens (jobtoken.go).
//
// Several runs may give their agents the same identity. Service.RoomOf keeps an agent that was replaced from returning and
// evicting its successor. If a node has admitted one nonetheless, the successor's job is restarted (jobplan/identity.go).
//
// A job may itself be what makes nodes fail. A run therefore counts the nodes that died while they were offering it or
// serving its worker, and the job is not restarted after the second.
//
// If the node that assigns a room's jobs fails, its successor continues from the stored runs. Dispatches and runs are
// provisional entries in node/store, so none of this needs a quorum. Assigning is a cluster.Chore among the nodes in
// the room's record, because a store.Lease would cost every room a write.
//
// # After a takeover
//
// Jobs are reconciled. A node that was paused or cut off can start a second run of a job, or write an earlier run over
// a later one. The worker's node of the later run then restores its entry, and every other run is terminated. The
// webhooks of a run have the same IDs on all nodes.
//
// # Edge cases
//
//   - Loads are compared in steps of 10%.
//   - If workers register with the deprecated namespace field, a dispatch starts one job in each namespace.
//   - At a room's limit, a new dispatch replaces the oldest that was deleted or whose jobs have finished. Failing that,
//     it replaces an identical one that no worker has accepted for a minute.
//   - A participant's token gets 401 at /agent, also if it is an agent's.
//   - An agent that first connects after its job has ended gets 401, so that it does not reopen the room. So does one
//     that reconnects after its job has ended, while another job uses its identity.
//   - A job's tokens cannot have video.agent, video.recorder, sha256, kindDetails, the administrative grants of LiveKit
//     Cloud, or a kind other than standard and agent. Other claims for LiveKit Cloud are omitted. A job that the worker
//     has simulated gets no tokens.
package agent
