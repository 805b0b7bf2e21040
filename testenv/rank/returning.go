package main

import (
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// This file prepares personalized searches for sites whose users return to the same items. Their data sets
// have no texts, so each item gets a made-up category.

// minHistory is the number of events that a user needs to take part.
const minHistory = 8

// returningUsers returns site's items and users. The first three quarters of each user's events are known, and
// they search for the item of the next event, which they may have chosen before.
func returningUsers(site traffic, categoryOf func(id string) string) (items []document, people []person) {
	chosen := map[string][]string{}
	known := map[string]bool{}
	for _, e := range site.events {
		chosen[e.user] = append(chosen[e.user], e.item)
		if !known[e.item] {
			known[e.item] = true
			items = append(items, document{ID: e.item, genres: []string{categoryOf(e.item)}})
		}
	}

	for _, user := range slices.Sorted(maps.Keys(chosen)) {
		history := chosen[user]
		if len(history) >= minHistory {
			cut := len(history) * 3 / 4
			people = append(people, person{name: user, known: history[:cut], next: history[cut : cut+1]})
		}
	}
	return items, people
}

// laterVisits splits site's traffic a month before its end. The 120 days up to then are known, with their real
// timestamps. Each user who returns searches for two items of the last month, before any new signal of theirs has
// arrived. Unlike in returningUsers, nobody is in the middle of an order, so the votes of similar users say less.
func laterVisits(site traffic, categoryOf func(id string) string) (items []document, earlier []event, people []person) {
	const day = int64(24 * time.Hour / time.Second)
	cut := site.events[len(site.events)-1].at - 30*day

	known := map[string]bool{}
	later := map[string][]string{}
	for _, e := range site.events {
		switch {
		case e.at <= cut-120*day:
		case e.at <= cut:
			earlier = append(earlier, e)
			known[e.item] = true
		case known[e.item]:
			later[e.user] = append(later[e.user], e.item)
		}
	}

	for _, id := range slices.Sorted(maps.Keys(known)) {
		items = append(items, document{ID: id, genres: []string{categoryOf(id)}})
	}

	had := histories(earlier)
	random := rand.New(rand.NewPCG(1, 2))
	for _, user := range slices.Sorted(maps.Keys(later)) {
		if len(had[user]) == 0 {
			continue
		}

		chosen := later[user]
		wanted := []string{chosen[random.IntN(len(chosen))], chosen[random.IntN(len(chosen))]}
		people = append(people, person{name: user, next: wanted})
	}
	return items, earlier, people
}

// digitLetters replaces the digits in a category, so that it is a single word that stemming leaves alone.
const digitLetters = "bcfhjkmpqx"

// stockCategory derives a category from the first three characters of a stock code, which related products share.
func stockCategory(code string) string {
	return "cat" + strings.Map(func(r rune) rune {
		if '0' <= r && r <= '9' {
			return rune(digitLetters[r-'0'])
		}
		return r
	}, code[:min(len(code), 3)])
}

// arbitraryCategory assigns id to one of ten categories by its hash.
func arbitraryCategory(id string) string {
	return "cat" + string(digitLetters[crc32.ChecksumIEEE([]byte(id))%uint32(len(digitLetters))])
}
