// Command rank measures how well Tidal finds and recommends things, and what that costs, beside bleve in the same run:
//
//	go -C testenv/rank run . DIRECTORY
//
// DIRECTORY has judged data, which is not part of this repository: scifact/ with corpus.jsonl.gz, queries.tsv and qrels.tsv
// of the BEIR test set, and ml-latest-small/ with movies.csv.gz and ratings.csv.gz of MovieLens. Without it the command prints
// "skipped: no data". If the quality of a result misses its target, the exit status is 1.
//
// The command is a module of its own, so the product does not depend on bleve.
package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"time"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "want one argument: the directory with the judged data")
		os.Exit(64)
	}
	err := run(os.Args[1])
	if errors.Is(err, os.ErrNotExist) {
		fmt.Println("skipped: no data:", err)
		return
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(dir string) error {
	abstracts, claims, err := scifact(filepath.Join(dir, "scifact"))
	if err != nil {
		return err
	}
	films, err := movies(filepath.Join(dir, "ml-latest-small", "movies.csv.gz"))
	if err != nil {
		return err
	}
	people, err := ratings(filepath.Join(dir, "ml-latest-small", "ratings.csv.gz"))
	if err != nil {
		return err
	}
	var t table
	fmt.Print("| | Tidal | compared with | target |\n|---|--:|--:|--:|\n")
	return errors.Join(
		t.search("text search, SciFact, nDCG@10", 0.68, abstracts, claims, false, gain),
		t.search("film by a title with one typing error, MRR@10", 0.94, films, misspelt(films), true, reciprocal),
		t.search("film by the first 60 % of its title, MRR@10", 0, films, begun(films), false, reciprocal),
		t.feeds(0.14, people),
		t.vectors(0.94),
		t.speed(abstracts, claims),
		t.missed,
	)
}

// table prints rows as they are measured.
type table struct{ missed error }

// quality prints how good something is. target 0: there is none.
func (t *table) quality(what string, target, tidal float64, other string) {
	least := ""
	if target > 0 {
		least = fmt.Sprintf("≥ %.2f", target)
	}
	fmt.Printf("| %s | %.3f | %s | %s |\n", what, tidal, other, least)
	if tidal < target {
		t.missed = errors.Join(t.missed, fmt.Errorf("%s: %.4f, want at least %.2f", what, tidal, target))
	}
}

// openers returns what opens Tidal, and bleve.
func openers() [2]func() (engine, error) {
	return [2]func() (engine, error){
		func() (engine, error) { return openTidal() },
		func() (engine, error) { return openBleve() },
	}
}

// both calls do with each engine in turn.
func both(do func(engine) error) error {
	for _, open := range openers() {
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

// search measures the results of questions about documents. typos says that they have typing errors.
func (t *table) search(what string, target float64, documents []document, questions []question, typos bool, measure func([]string, map[string]bool) float64) error {
	var results []float64
	err := both(func(e engine) error {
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
	if err == nil {
		t.quality(what, target, results[0], fmt.Sprintf("bleve %.3f", results[1]))
	}
	return err
}

// feeds measures how well feeds predict the last quarter of what each person has rated.
func (t *table) feeds(target float64, people []person) error {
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
	t.quality("personal feed, MovieLens, the last quarter of each user, nDCG@10", target, means[0], fmt.Sprintf("popularity %.3f", means[1]))
	return nil
}

// vectors measures how many of the ten most similar embeddings a search finds.
func (t *table) vectors(target float64) error {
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
	t.quality("search by vector, 128 dimensions, recall@10", target, recall, "all vectors 1")
	return nil
}

// speed measures processor time of all threads: with others at work on the machine, elapsed time says little.
func (t *table) speed(abstracts []document, claims []question) error {
	const documents, loads, rounds = 100_000, 3, 10
	catalogue := synthetic(abstracts, documents)
	searches := [2][]string{titles(catalogue, 400), long(claims)}
	var engines [2]engine
	var indexed [2][]float64
	for load := range loads {
		for which, open := range openers() {
			e, err := open()
			if err != nil {
				return err
			}
			start := cpuWhenIdle()
			err = e.add(catalogue)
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
	fmt.Printf("| %s | "+format+" | bleve "+format+": %.2f× [%.2f–%.2f] | %s |\n", what, median(all[0]), median(all[1]),
		median(ratios), slices.Min(ratios), slices.Max(ratios), target)
}

func median(all []float64) float64 {
	slices.Sort(all)
	return all[len(all)/2]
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
