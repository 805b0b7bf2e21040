// Package snapshot transfers the state of a group from one member to another: it stages artifacts on the source,
// and fetches, verifies and installs them on the consumer.
//
// An artifact is a checkpoint of applied state with a manifest that lists its files and their checksums. Data from
// the network is not trusted: a manifest is validated completely before it is used, and a file is used only after
// its checksum was verified. An install has one commit point, the marker of the group's directory; a crash at any
// point leaves the old generation or the new one.
//
// Guarantee for the consumer of an artifact at index S: while the pin lasts, the source's log keeps every entry
// after S.
//
// The package does not decide which member needs an artifact. It fetches from a Source, which PeerSource implements
// over package peer. DESIGN.md has the format and the crash analysis, and explains why a sound log needs no barrier.
package snapshot
