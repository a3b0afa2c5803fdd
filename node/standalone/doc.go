// Package standalone runs a node that is configured with nothing but API keys. Such a node creates its own CA,
// certificates and gossip key, and bootstraps a one-node cluster that other nodes can join later.
//
// Complete fills in the configuration and writes nothing. Prepare creates the identity before the node starts, and
// Service looks after it while the node runs. They use these files
// in config.Config.IdentityDir:
//
//	node.json                    name, cluster, initial region and gossip key
//	ca.crt, ca.key               the CA; ca.key is there until it is exported
//	node.crt, node.key           the node's certificate
//	operator.crt, operator.key   lets commands on this machine target the nodes that join later
//	grown                        exists once another node has joined
//
// A node with an enrolment credential also chooses its own name and address (enrolled.go), but joins a mesh.
package standalone
