// Package member is one member of the cluster. It connects the parts, each of which has a package of its own:
//
//	bootstrap   makes, finds or joins the cluster
//	lifecycle   keeps the replica and its data
//	reconfig    changes the membership, while this member leads
//	leadership  transfers it where Raft does not
//	recovery    continues a cluster that lost its majority
//	rollback    detects a disk that was restored from an old copy
//	space       measures the free space of the disk
//
// The parts that this package has itself:
//
//	AddressBook  the members of the cluster, and where each is reached
//	Local        the replica of this member and its data, or why there is none
//	Handler      what other members send
//	Driver       runs a member without goroutines, for the simulator
//
// and, not exported, the time of the log (clock.go), the delivery of the outbox, and the removal of this member.
//
// Start returns at once, and Stop returns after everything that Start began has ended. A member is complete when New
// returns: a peer's handshake may arrive before Start. Package status shows its Status.
package member
