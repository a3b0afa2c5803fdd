// Package statemachine is the state machine of a recording on one node. It is pure: State.Step maps an event to the next
// state and a list of actions, which package egress performs.
//
// A job passes through the phases from top to bottom, and can exit early in two ways:
//
//	phase       waits for                 if the node shuts down           if superseded
//	Launched
//	Recording   a reason to stop          stops                            Yield
//	Stopped                               HandOver, if a peer can record   Yield
//	Holding     the announcement delay                                     Yield
//	Building    the file                                                   CloseBuild
//	Built                                 Release, if the build failed     Close
//	Reported                                                               Close
//	Done
//
// A build that fails for another reason ends with Retry, until the attempts are used up.
//
// A job is superseded when it finds that another node's record of the recording beats its own. Any action that writes the
// record can find that. The remaining actions of that step still run, but no longer write the record or send webhooks,
// and the next event is Superseded. That is why some phases wait for nothing: they separate a write from the actions that
// only the owner may perform, such as deleting the chunks.
package statemachine
