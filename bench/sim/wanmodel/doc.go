// Package wanmodel generates untidy wide-area networks from a seed, and judges how a mesh carries a meeting over them.
//
// Draw makes the topology and the faults (plan.go). An oracle knows the best route through at most one transit node
// (oracle.go). Run plays the faults in virtual time, and compares the mesh with the oracle (run.go).
//
// In three phases, cuts, reordering, duplication, bit errors, size filters, bursts of loss, longer paths and rate
// limits hit whole sites or single paths, in one direction or both. One voice and 3 Mbit/s of full-size video packets
// cross the network. make untidy-networks runs 500 seeds on the links of 2 to 5 sites with 1 to 6 nodes each, and 30 on
// up to six complete nodes. WAN_SEEDS=7-7 replays one. A run requires that:
//   - Audio never stops for over 2 s.
//   - Over 6 s, video reaches 95% of what the best route carries. The limit is 60% if that route has less than 1.5
//     times the video's bandwidth. That period starts immediately for reordering and duplication, within 3 s of a cut
//     or a longer path, 20 s of loss, and 30 s of a rate limit.
//   - The status shows a detour, or else the direct path's faults and no others.
//   - Within ten minutes after the faults, all routes are direct, no limit is left, and calls use TCP.
package wanmodel
