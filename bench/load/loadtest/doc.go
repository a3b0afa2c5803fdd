// Package loadtest runs the load test that a scenario describes. It creates the emulated network, starts the nodes and the
// load agents as processes, injects faults, and collects the measurements.
//
//   - scenario.go: Parse parses and validates a scenario
//   - action.go: ParseAction parses a fault or other change to the mesh
//   - run.go: Run executes a scenario
//   - mesh.go: mesh.start starts the nodes
//   - balancer.go: balancer.pick assigns clients to nodes, like a regional load balancer
//   - agent.go: Agent is the process that simulates the participants of a region
package loadtest
