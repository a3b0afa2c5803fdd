// Package broken tests the load tester: maille bench run must fail on a deployment that is broken, and name what is
// wrong. Its test runs real processes on Linux loopback addresses, and is skipped unless the flag -maille names the
// binary. Run it with make broken-test.
//
// It needs Chromium and network namespaces, and has three parts:
//   - Deployments are broken in one way each, such as one-way media, late audio or repeated chat. A proxy injects most
//     of the faults. Each run must miss the right goals and name the cause. Package ledger tests the same counting
//     without sockets.
//   - Healthy ones must pass with all of their chat, through a drain, a restart and an upgrade. The flag -older names
//     the earlier binary.
//   - On a lossy line and a narrow one, simulated participants must agree with Chromium: within 15% on frame rate and
//     resolution, and within 5 points on frozen video and missing speech.
package broken
