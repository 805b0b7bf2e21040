package api

import "time"

// Erasures is the response to GET /cluster/erasures: the tombstones of deleted users, for a backup store.
type Erasures struct {
	// History, Index and Until are as in a Snapshot. Users has every deletion up to there.
	History string    `json:"history"`
	Index   uint64    `json:"index"`
	Until   time.Time `json:"until"`
	// Users has the tombstones in the format of the store's erasure files.
	Users []byte `json:"users"`
}
