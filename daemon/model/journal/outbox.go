package journal

import (
	"cmp"
	"fmt"
)

// Reconciled says what an exchange of outboxes brought, that was begun here.
type Reconciled struct {
	Name  string `json:"name"`  // of the other member
	Here  int    `json:"here"`  // operations that were new here
	There int    `json:"there"` // and there
}

func (Reconciled) Kind() Kind { return KindReconciled }
func (f Reconciled) Text() string {
	return fmt.Sprintf("exchanged writes with %s: received %d, sent %d", f.Name, f.Here, f.There)
}

// WritesRejected reports acknowledged ack=local writes that the log rejected on delivery.
type WritesRejected struct {
	Name   string `json:"name"` // of the member that acknowledged them; empty if it has been removed
	Origin string `json:"origin"`
	First  uint64 `json:"first"` // sequence number of the first one
	Writes int    `json:"writes"`
	// Code and Detail explain the first one.
	Code   string `json:"code"`
	Detail string `json:"detail"`
}

// Kind implements Fact.
func (WritesRejected) Kind() Kind { return KindWritesRejected }

// Text implements Fact.
func (f WritesRejected) Text() string {
	return fmt.Sprintf("rejected %d of the ack=local writes that %s had queued: %s", f.Writes, cmp.Or(f.Name, "a removed member"), f.Detail)
}

// Same identifies the event across members.
func (f WritesRejected) Same() string {
	return fmt.Sprintf("%s/%s/%d", KindWritesRejected, f.Origin, f.First)
}
