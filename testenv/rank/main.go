// Command rank measures how well Tidal finds and recommends things:
//
//	go -C testenv/rank run . [-compare] [-texts] DIRECTORY
//
// DIRECTORY has judged data, which is not part of this repository: scifact/ with corpus.jsonl.gz, queries.tsv and qrels.tsv
// of the BEIR test set, ml-latest-small/ with movies.csv.gz and ratings.csv.gz of MovieLens, and events/ with
// online-retail.csv.gz and deskdrop.csv.gz. The exit status is 1 if a figure is below its floor, or if the data is missing or malformed.
// The command calls the packages of the daemon in its own
// process, and prints the same figures in every run.
//
// With -texts it measures only the searches by text, which take less than half of the time.
//
// With -compare it also measures the quality of bleve, and the processor time of both engines. That takes several minutes, and
// those figures vary between runs and have no floors.
//
// The command is a module of its own, so the product does not depend on bleve.
package main

import (
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/tidaldb/tidal/testenv/gauge"
)

// Each floor is just below the figure in README.md. A change that improves a figure should raise its floor.
const (
	textFloor      = 0.695
	typoFloor      = 0.952
	prefixFloor    = 0.883
	titleFloor     = 0.99
	keystrokeFloor = 0.99
	phraseFloor    = 0.97
	rareWordFloor  = 1
	splitWordFloor = 1
	feedFloor      = 0.155
	thinFeedFloor  = 0.053
	newItemFloor   = 1
	vectorFloor    = 0.995

	personalGenreFloor    = 0.095
	personalLettersFloor  = 0.64
	personalTitleFloor    = 0.995
	personalRetailFloor   = 0.34
	personalDeskDropFloor = 0.18
	// These floors must stay above the figures for a plain search.
	personalLaterVisitFloor = 0.38
	personalBroadVisitFloor = 0.255
)

var (
	retailFloors   = trafficFloors{feed: 0.135, like: 0.10, withSeen: 0.35, again: 0.355, thinned: 0.13}
	deskDropFloors = trafficFloors{feed: 0.07, like: 0.06, withSeen: 0.11, again: 0.095, thinned: 0.07}
)

func main() {
	compare := flag.Bool("compare", false, "also measure bleve, and the processor time of both engines")
	onlyTexts := flag.Bool("texts", false, "measure only the searches by text")
	flag.Parse()
	if flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "want one argument: the directory with the judged data")
		os.Exit(64)
	}
	if err := run(flag.Arg(0), *compare, *onlyTexts); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(dir string, compare, onlyTexts bool) error {
	data, err := load(dir)
	if err != nil {
		return fmt.Errorf("read the judged data: %w", err)
	}
	t := table{compare: compare}
	fmt.Print("| | Tidal | compared with | floor or target |\n|---|--:|--:|--:|\n")
	err = errors.Join(
		t.search("text search, SciFact, nDCG@10", textFloor, data.abstracts, data.claims, false, gain),
		t.search("film by a title with one typo, MRR@10", typoFloor, data.films, misspelt(data.films), true, reciprocal),
		t.search("film by the first 60 % of its title, MRR@10", prefixFloor, data.films, begun(data.films), false, reciprocal),
		t.keystrokes("film by an unfinished word with a typo, on the first page", keystrokeFloor, data.films),
		t.splitWords(data.films),
		t.severalWords(data.abstracts),
		t.shop(),
		t.forum(),
	)
	if !onlyTexts {
		err = errors.Join(
			err,
			t.feeds("the last quarter of each user", feedFloor, data.people),
			t.feeds(fmt.Sprintf("thinned to %d ratings per user", thinnedEvents), thinFeedFloor, thinnedPeople(data.people)),
			t.personalSearches(data),
			t.traffic(data.retail, retailFloors),
			t.traffic(data.deskDrop, deskDropFloors),
			t.thinned(data.retail, retailFloors.thinned),
			t.thinned(data.deskDrop, deskDropFloors.thinned),
			t.vectors(vectorFloor),
		)
	}
	if compare {
		err = errors.Join(err, t.speed(data.abstracts, data.claims))
	}
	return errors.Join(err, t.missed)
}

// table prints rows as they are measured.
type table struct {
	compare bool  // whether bleve is measured too
	missed  error // names the figures that are below their floors
}

// quality prints a figure, and records an error if the figure is below its floor.
func (t *table) quality(what string, floor, tidal float64, other string) {
	fmt.Printf("| %s | %.4f | %s | ≥ %.3f |\n", what, tidal, other, floor)
	// A mean of no results is NaN, which is not less than any floor.
	if math.IsNaN(tidal) || tidal < floor {
		t.missed = errors.Join(t.missed, fmt.Errorf("%s: %.4f is below the floor of %.3f", what, tidal, floor))
	}
}

// openers returns what opens Tidal, and bleve.
func openers() [2]func() (engine, error) {
	return [2]func() (engine, error){
		func() (engine, error) { return openTidal() },
		func() (engine, error) { return openBleve() },
	}
}

// each calls do with Tidal, and then with bleve if the table compares them.
func (t *table) each(do func(engine) error) error {
	all := openers()
	measured := all[:1]
	if t.compare {
		measured = all[:]
	}
	for _, open := range measured {
		e, err := open()
		if err != nil {
			return err
		}
		if err := errors.Join(do(e), e.close()); err != nil {
			return err
		}
	}
	return nil
}

// search measures the results of questions about documents. typos says that they have typos.
func (t *table) search(what string, floor float64, documents []document, questions []question, typos bool, measure func([]string, map[string]bool) float64) error {
	var results []float64
	err := t.each(func(e engine) error {
		if err := e.add(documents); err != nil {
			return err
		}
		sum := 0.0
		for _, q := range questions {
			found, err := e.search(q.text, typos)
			if err != nil {
				return fmt.Errorf("search for %q: %w", q.text, err)
			}
			sum += measure(found, q.relevant)
		}
		results = append(results, sum/float64(len(questions)))
		return nil
	})
	if err != nil {
		return err
	}
	other := ""
	if t.compare {
		other = fmt.Sprintf("bleve %.3f", results[1])
	}
	t.quality(what, floor, results[0], other)
	return nil
}

// feeds measures how well feeds predict the last quarter of what each person has rated.
func (t *table) feeds(what string, floor float64, people []person) error {
	e, err := openTidal()
	if err != nil {
		return err
	}
	defer e.close()
	if err := e.watch(people); err != nil {
		return err
	}
	var means [2]float64
	for i, personal := range []bool{true, false} {
		for _, p := range people {
			found, err := e.feed(p.name, personal)
			if err != nil {
				return err
			}
			means[i] += gain(found, p.later) / float64(len(people))
		}
	}
	t.quality("personal feed, MovieLens, "+what+", nDCG@10", floor, means[0], fmt.Sprintf("popularity %.3f", means[1]))
	return nil
}

// vectors measures how many of the ten most similar embeddings a search finds.
func (t *table) vectors(floor float64) error {
	const dimension, searches = 128, 200
	e, err := openTidal()
	if err != nil {
		return err
	}
	defer e.close()
	all := clustered(20_000+searches, dimension)
	questions, all := all[:searches], all[searches:]
	if err := e.embed(all); err != nil {
		return err
	}
	recall := 0.0
	for _, q := range questions {
		found, err := e.near(q)
		if err != nil {
			return err
		}
		for _, id := range nearest(all, q, 10) {
			if slices.Contains(found, id) {
				recall += 1.0 / 10 / searches
			}
		}
	}
	t.quality("search by vector, 128 dimensions, recall@10", floor, recall, "all vectors 1")
	return nil
}

// speed measures processor time of all threads: with others at work on the machine, elapsed time says little.
func (t *table) speed(abstracts []document, claims []question) error {
	const documents, loads, rounds = 100_000, 3, 10
	items := synthetic(abstracts, documents)
	searches := [2][]string{titles(items, 400), long(claims)}
	var engines [2]engine
	var indexed [2][]float64
	for load := range loads {
		for which, open := range openers() {
			e, err := open()
			if err != nil {
				return err
			}
			start := cpuWhenIdle()
			err = e.add(items)
			indexed[which] = append(indexed[which], documents/(cpuWhenIdle()-start).Seconds())
			if load == loads-1 {
				engines[which] = e
				defer e.close()
			} else {
				err = errors.Join(err, e.close())
			}
			if err != nil {
				return err
			}
		}
	}
	printPairs("items stored and indexed per CPU second, 100,000 items", indexed, "%.0f", "≥ 1.5×")
	for i, texts := range searches {
		var took [2][]float64
		for round := range rounds + 1 { // the first one fills caches
			for turn := range engines {
				which := (turn + round) % 2
				runtime.GC() // otherwise one engine pays for the garbage of the other
				start := cpu()
				for at := round % 4; at < len(texts); at += 4 {
					if _, err := engines[which].search(texts[at], false); err != nil {
						return err
					}
				}
				if round > 0 {
					took[which] = append(took[which], (cpu()-start).Seconds()*4000/float64(len(texts)))
				}
			}
		}
		what, target := "CPU time of a search with 2 or 3 words, ms", "≤ 0.8×"
		if i == 1 {
			what, target = "CPU time of a search with 10 words or more, ms", "≤ 0.3×"
		}
		printPairs(what, took, "%.2f", target)
	}
	return nil
}

// printPairs prints a row with the medians of Tidal's and of bleve's measurements, and the median and the range of their ratios.
func printPairs(what string, all [2][]float64, format, target string) {
	var ratios []float64
	for i := range all[0] {
		ratios = append(ratios, all[0][i]/all[1][i])
	}
	fmt.Printf("| %s | "+format+" | bleve "+format+": %.2f× [%.2f–%.2f] | %s |\n", what, gauge.Median(all[0]), gauge.Median(all[1]),
		gauge.Median(ratios), slices.Min(ratios), slices.Max(ratios), target)
}

// cpu returns the CPU time of this process.
func cpu() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // never fails for this process
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// cpuWhenIdle waits until this process is idle, and returns its CPU time. Both engines merge files after they have returned.
func cpuWhenIdle() time.Duration {
	for {
		before := cpu()
		time.Sleep(time.Second / 2)
		if now := cpu(); now-before < 10*time.Millisecond {
			return now
		}
	}
}
