package api

import (
	"encoding/json"
	"time"
)

// Limits for listing and deleting items, and for reading a user's history.
const (
	DefaultListLimit = 100
	MaxListLimit     = 1000   // items of GET /items; interactions and hidden items of GET /users/{id}
	MaxDeleted       = 1000   // items that one POST /deletions deletes
	MaxCounted       = 50_000 // items that one dry run of POST /deletions counts
)

// ItemList is the body of GET /items.
type ItemList struct {
	Items []ListedItem `json:"items"` // in ascending byte order of their ids
	// Next is the cursor for the next page, and is empty on the last page. A page can be short or empty even
	// if it has a cursor.
	Next string `json:"next,omitempty"`
	Reflects
}

// ListedItem is an item without its signals.
type ListedItem struct {
	ID      string          `json:"id"`
	Version uint64          `json:"version"` // index of the entry that wrote it
	Attrs   json.RawMessage `json:"attrs"`
}

// DeletionRequest is the body of POST /deletions. Set either IDs or Filter.
type DeletionRequest struct {
	Collection string   `json:"collection,omitempty"` // default: "default"
	IDs        []string `json:"ids,omitempty"`        // 1 to 1,000
	Filter     string   `json:"filter,omitempty"`     // as in a search, with at least one condition
	Next       string   `json:"next,omitempty"`       // the cursor of the previous response for the same filter
	DryRun     bool     `json:"dry_run,omitempty"`    // count the items, and delete nothing
}

// Deletion is the response to POST /deletions.
type Deletion struct {
	DryRun bool `json:"dry_run"`
	// Matched is the number of requested ids that existed, or the number of items that matched the filter.
	Matched int `json:"matched"`
	// Deleted is the number of matched items that were deleted, and is 0 in a dry run. Deleting by filter
	// skips items that were written during the request.
	Deleted int `json:"deleted"`
	// Next is the cursor to send with the same request to continue. It is empty once all items have been
	// examined.
	Next string `json:"next,omitempty"`
	// Index is the value to pass as min_index for a read that must reflect this deletion.
	Index uint64 `json:"index"`
}

// The meanings of an interaction.
const (
	MeansInterest = "interest"
	MeansSeen     = "seen"
	MeansDislike  = "dislike"
)

// UserHistory is the body of GET /users/{id}. Both lists are empty if the collection stores nothing about the user.
type UserHistory struct {
	User       string `json:"user"`
	Collection string `json:"collection"`
	// Interests, Seen and Dislikes count the interactions of each kind across all pages.
	Interests int `json:"interests"`
	Seen      int `json:"seen"`
	Dislikes  int `json:"dislikes"`
	// Interactions holds one interaction per item, newest first.
	Interactions []UserInteraction `json:"interactions"`
	Hidden       []HiddenItem      `json:"hidden"` // ascending by item
	// Next is the cursor for the next page of both lists, and is empty on the last page.
	Next string `json:"next,omitempty"`
	Reflects
}

// UserInteraction is a user's effective interaction with an item.
type UserInteraction struct {
	Item  string     `json:"item"`
	TS    *time.Time `json:"ts"`    // the signal's timestamp, or nil if it was stored without one
	Means string     `json:"means"` // interest, seen or dislike
	// Count is the number of days, in UTC, on which the user showed interest in the item. It is omitted if there are none.
	Count int `json:"count,omitempty"`
}

// HiddenItem is an item that a user has hidden.
type HiddenItem struct {
	Item string    `json:"item"`
	TS   time.Time `json:"ts"` // when it was hidden
}
