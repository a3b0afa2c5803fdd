// Package wan emulates a wide-area network between regions on one machine, transparently to the processes that run in
// it. Each region is a network namespace. A packet for another region leaves through a TUN device, is delayed or
// dropped by this process, and arrives through the other region's TUN device. The path model is in bench/load/netpath.
//
//   - network.go: Open creates the network, whose paths can be changed while it runs
//   - region.go: Region.Start and Region.Do run processes and functions inside a region
//   - router.go: router.route delays or drops each packet, without using a clock or a socket
//   - loop_linux.go: loop.run forwards the packets on a single thread
//   - calibrate.go: Network.Calibrate measures the actual delay and loss of the paths
//   - profile.go: ProfileNamed returns a predefined set of paths
//
// The namespaces are anonymous, and their processes are killed when this process exits, so nothing is left behind even
// after a crash. To inspect a namespace, run nsenter --net --target PID with the process ID of a node.
package wan
