package api

import (
	"encoding/json"
	"time"
)

// Limits of the routes that list and delete items, and of the history of a user.
const (
	DefaultListLimit = 100
	MaxListLimit     = 1000   // items of GET /items; interactions and hidden items of GET /users/{id}
	MaxDeleted       = 1000   // items that one POST /deletions deletes
	MaxCounted       = 50_000 // items that one dry run of POST /deletions counts
)

// ItemList is the body of GET /items.
type ItemList struct {
	Items []ListedItem `json:"items"` // ascending by the bytes of their ids
	// Next is the cursor of the next page; left out: this page is the last one. A page with a cursor can be short, or empty.
	Next string `json:"next,omitempty"`
	Reflects
}

// ListedItem is an item without its signals.
type ListedItem struct {
	ID      string          `json:"id"`
	Version uint64          `json:"version"` // index of the entry that wrote it
	Attrs   json.RawMessage `json:"attrs"`
}

// DeletionRequest is the body of POST /deletions. It has either IDs or Filter.
type DeletionRequest struct {
	Collection string   `json:"collection,omitempty"` // default: "default"
	IDs        []string `json:"ids,omitempty"`        // 1 to 1,000
	Filter     string   `json:"filter,omitempty"`     // as in a search, with at least one condition
	Next       string   `json:"next,omitempty"`       // the cursor of the previous response for the same filter
	DryRun     bool     `json:"dry_run,omitempty"`    // count the items, and delete nothing
}

// Deletion is the response of POST /deletions.
type Deletion struct {
	DryRun bool `json:"dry_run"`
	// Matched counts the items that this request found: those of IDs that existed, or those that matched the filter.
	Matched int `json:"matched"`
	// Deleted counts those of them that were deleted; 0 in a dry run. A filter leaves an item that was written during the request.
	Deleted int `json:"deleted"`
	// Next is the cursor with which the same request continues; left out: all items were examined.
	Next string `json:"next,omitempty"`
	// Index is the min_index of a read that must reflect this request.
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
	// Interests, Seen and Dislikes count the interactions of all pages by their meaning.
	Interests int `json:"interests"`
	Seen      int `json:"seen"`
	Dislikes  int `json:"dislikes"`
	// Interactions has one element for each item, the latest first.
	Interactions []UserInteraction `json:"interactions"`
	Hidden       []HiddenItem      `json:"hidden"` // ascending by item
	// Next is the cursor of the next page of both lists; left out: this page is the last one.
	Next string `json:"next,omitempty"`
	Reflects
}

// UserInteraction is the signal that holds for a user and an item.
type UserInteraction struct {
	Item  string     `json:"item"`
	TS    *time.Time `json:"ts"`    // of the signal; null: it was stored without its time
	Means string     `json:"means"` // interest, seen or dislike
}

// HiddenItem is an item that a user hides.
type HiddenItem struct {
	Item string    `json:"item"`
	TS   time.Time `json:"ts"` // when it was hidden
}
