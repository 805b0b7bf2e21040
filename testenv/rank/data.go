package main

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/binary"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/index/vector"
)

// document is an item of a data set.
type document struct {
	ID    string `json:"_id"`
	Title string `json:"title"`
	Text  string `json:"text"`

	genres []string // of a film
}

// question is a search with the documents that it should find.
type question struct {
	text     string
	relevant map[string]bool
}

// gain is the nDCG@10 of a result.
func gain(found []string, relevant map[string]bool) float64 {
	gain, ideal := 0.0, 0.0
	for i, id := range found {
		if relevant[id] {
			gain += 1 / math.Log2(float64(i)+2)
		}
	}
	for i := range min(len(relevant), 10) {
		ideal += 1 / math.Log2(float64(i)+2)
	}
	return gain / ideal
}

// reciprocal is 1 divided by the rank of the first relevant document.
func reciprocal(found []string, relevant map[string]bool) float64 {
	for i, id := range found {
		if relevant[id] {
			return 1 / float64(i+1)
		}
	}
	return 0
}

// judged is the data that the figures are measured on.
type judged struct {
	abstracts []document
	claims    []question
	films     []document
	people    []person

	retail, deskDrop traffic
}

// load reads the judged data in dir.
func load(dir string) (data judged, err error) {
	data.abstracts, data.claims, err = scifact(filepath.Join(dir, "scifact"))
	if err != nil {
		return data, err
	}
	data.films, err = movies(filepath.Join(dir, "ml-latest-small", "movies.csv.gz"))
	if err != nil {
		return data, err
	}
	data.retail, err = readTraffic("Online Retail", filepath.Join(dir, "events", "online-retail.csv.gz"), retailCount)
	if err != nil {
		return data, err
	}
	data.deskDrop, err = readTraffic("DeskDrop", filepath.Join(dir, "events", "deskdrop.csv.gz"), deskDropCount)
	if err != nil {
		return data, err
	}
	data.people, err = ratings(filepath.Join(dir, "ml-latest-small", "ratings.csv.gz"))
	return data, err
}

// The floors apply only to the editions of the data that have these numbers of records. A truncated file could otherwise pass.
const (
	abstractCount  = 5_183
	claimCount     = 300
	judgementCount = 339
	filmCount      = 8_570
	ratingCount    = 100_023
	retailCount    = 397_924
	deskDropCount  = 72_312
)

// checkCount returns an error unless a file has the expected number of records.
func checkCount(name string, got, want int) error {
	if got != want {
		return fmt.Errorf("%s has %d records, but the floors apply to the edition with %d", name, got, want)
	}
	return nil
}

// unpacked returns the content of a compressed file.
func unpacked(name string) ([]byte, error) {
	packed, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	z, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	content, err := io.ReadAll(z)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return content, nil
}

// readCSV returns the rows of a compressed CSV file without its header. The file must have count rows of so many columns.
func readCSV(name string, columns, count int) ([][]string, error) {
	content, err := unpacked(name)
	if err != nil {
		return nil, err
	}
	r := csv.NewReader(bytes.NewReader(content))
	r.FieldsPerRecord = columns
	rows, err := r.ReadAll()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	rows = rows[min(len(rows), 1):]
	return rows, checkCount(name, len(rows), count)
}

// readTSV returns the rows of a tab-separated file that has no header. The file must have count rows of so many columns.
func readTSV(name string, columns, count int) (rows [][]string, err error) {
	content, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(content)) {
		row := strings.Split(strings.TrimSpace(line), "\t")
		if len(row) != columns {
			return nil, fmt.Errorf("%s: line %d has %d columns, want %d", name, len(rows)+1, len(row), columns)
		}
		rows = append(rows, row)
	}
	return rows, checkCount(name, len(rows), count)
}

// corpus returns the documents of a compressed file with one JSON object per line.
func corpus(name string) (documents []document, err error) {
	content, err := unpacked(name)
	if err != nil {
		return nil, err
	}
	for line := range bytes.Lines(content) {
		var d document
		if err := json.Unmarshal(line, &d); err != nil {
			return nil, fmt.Errorf("%s: line %d: %w", name, len(documents)+1, err)
		}
		if d.ID == "" || d.Title == "" || d.Text == "" {
			return nil, fmt.Errorf("%s: line %d lacks _id, title or text", name, len(documents)+1)
		}
		documents = append(documents, d)
	}
	return documents, checkCount(name, len(documents), abstractCount)
}

// scifact returns the abstracts of SciFact, and its claims with the abstracts that are relevant to them.
func scifact(dir string) (documents []document, questions []question, err error) {
	documents, err = corpus(filepath.Join(dir, "corpus.jsonl.gz"))
	if err != nil {
		return nil, nil, err
	}
	qrels := filepath.Join(dir, "qrels.tsv")
	judgements, err := readTSV(qrels, 3, judgementCount)
	if err != nil {
		return nil, nil, err
	}
	relevant := map[string]map[string]bool{}
	for i, row := range judgements {
		claim, abstract, relevance := row[0], row[1], row[2]
		if relevance != "1" {
			return nil, nil, fmt.Errorf("%s: line %d has the relevance %q, want 1", qrels, i+1, relevance)
		}
		if !slices.ContainsFunc(documents, func(d document) bool { return d.ID == abstract }) {
			return nil, nil, fmt.Errorf("%s: line %d names the unknown document %q", qrels, i+1, abstract)
		}
		if relevant[claim] == nil {
			relevant[claim] = map[string]bool{}
		}
		relevant[claim][abstract] = true
	}
	claims, err := readTSV(filepath.Join(dir, "queries.tsv"), 2, claimCount)
	if err != nil {
		return nil, nil, err
	}
	for _, row := range claims {
		id, text := row[0], row[1]
		if relevant[id] == nil {
			return nil, nil, fmt.Errorf("%s has no judgement for the query %q", qrels, id)
		}
		questions = append(questions, question{text, relevant[id]})
	}
	return documents, questions, nil
}

// movies returns the films of MovieLens, with titles that lack the year.
func movies(name string) (films []document, err error) {
	rows, err := readCSV(name, 3, filmCount) // movieId, title, genres
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		title := row[1]
		if i := strings.LastIndex(title, " ("); i > 0 {
			title = title[:i]
		}
		films = append(films, document{ID: row[0], Title: title, genres: strings.Split(row[2], "|")})
	}
	return films, nil
}

// titled returns the ids of the films with each title.
func titled(films []document) map[string]map[string]bool {
	ids := map[string]map[string]bool{}
	for _, f := range films {
		if ids[f.Title] == nil {
			ids[f.Title] = map[string]bool{}
		}
		ids[f.Title][f.ID] = true
	}
	return ids
}

// misspelt returns titles with one typing error each, in a word of at least five letters and not in its first one.
func misspelt(films []document) (questions []question) {
	r, ids := rand.New(rand.NewPCG(1, 1)), titled(films)
	for _, f := range films {
		words := strings.Fields(f.Title)
		i := r.IntN(max(len(words), 1))
		if len(questions) == 1000 {
			break
		}
		if len(words) == 0 || len(words[i]) < 5 || strings.ContainsFunc(words[i], func(c rune) bool { return c > 'z' || c < 'A' }) {
			continue
		}
		words[i] = withTypo(r, words[i], 1+r.IntN(len(words[i])-2))
		questions = append(questions, question{strings.Join(words, " "), ids[f.Title]})
	}
	return questions
}

// withTypo returns a word in which the letter at a place is exchanged with the next one, missing or wrong, or has another one before it.
func withTypo(r *rand.Rand, word string, at int) string {
	b, other := []byte(word), byte('a'+r.IntN(26))
	switch r.IntN(4) {
	case 0:
		b[at], b[at+1] = b[at+1], b[at]
	case 1:
		b = slices.Delete(b, at, at+1)
	case 2:
		b[at] = other
	default:
		b = slices.Insert(b, at, other)
	}
	return string(b)
}

// begun returns the beginnings of titles.
func begun(films []document) (questions []question) {
	ids := titled(films)
	for i, f := range films {
		if letters := []rune(f.Title); i%8 == 0 && len(letters) >= 8 {
			questions = append(questions, question{string(letters[:len(letters)*6/10]), ids[f.Title]})
		}
	}
	return questions
}

// synthetic makes documents like those of a catalogue: a part of a title, two sentences, and sometimes a word that no other
// document has.
func synthetic(from []document, n int) []document {
	var sentences []string
	for _, d := range from {
		for s := range strings.SplitSeq(d.Text, ". ") {
			if len(s) > 40 {
				sentences = append(sentences, s)
			}
		}
	}
	r := rand.New(rand.NewPCG(1, 2))
	all := make([]document, n)
	for i := range all {
		title := strings.Fields(from[r.IntN(len(from))].Title)
		size := min(len(title), 3+r.IntN(6))
		start := r.IntN(len(title) - size + 1)
		text := sentences[r.IntN(len(sentences))] + ". " + sentences[r.IntN(len(sentences))]
		if r.IntN(2) == 0 {
			text += fmt.Sprintf(" x%x", r.Uint32())
		}
		all[i] = document{ID: itemID(i), Title: strings.Join(title[start:start+size], " "), Text: text}
	}
	return all
}

// titles returns two or three neighbouring words of titles.
func titles(documents []document, n int) (texts []string) {
	r := rand.New(rand.NewPCG(3, 4))
	for len(texts) < n {
		words := strings.Fields(documents[r.IntN(len(documents))].Title)
		if size := 2 + r.IntN(2); len(words) >= size {
			start := r.IntN(len(words) - size + 1)
			texts = append(texts, strings.Join(words[start:start+size], " "))
		}
	}
	return texts
}

// long returns the questions with ten words or more.
func long(questions []question) (texts []string) {
	for _, q := range questions {
		if len(strings.Fields(q.text)) >= 10 {
			texts = append(texts, q.text)
		}
	}
	return texts
}

// person has rated films.
type person struct {
	name  string
	known []string // oldest first
	later map[string]bool
	next  []string // the later ones, oldest first
}

// ratings returns who has rated what. The last quarter of what each person has rated is later.
func ratings(name string) (people []person, err error) {
	type rating struct {
		film string
		at   int64
	}
	all := map[string][]rating{}
	var names []string
	rows, err := readCSV(name, 4, ratingCount) // userId, movieId, rating, timestamp
	if err != nil {
		return nil, err
	}
	for i, row := range rows {
		at, err := strconv.ParseInt(row[3], 10, 64)
		if err != nil {
			return nil, fmt.Errorf("%s: line %d: %w", name, i+2, err)
		}
		if all[row[0]] == nil {
			names = append(names, row[0])
		}
		all[row[0]] = append(all[row[0]], rating{row[1], at})
	}
	for _, name := range names {
		p, mine := person{name: name, later: map[string]bool{}}, all[name]
		slices.SortStableFunc(mine, func(a, b rating) int { return cmp.Compare(a.at, b.at) })
		for i, r := range mine {
			if i < len(mine)*3/4 {
				p.known = append(p.known, r.film)
			} else {
				p.later[r.film] = true
				p.next = append(p.next, r.film)
			}
		}
		people = append(people, p)
	}
	return people, nil
}

// clustered returns vectors around 200 centres, as those of similar items are, encoded as 32-bit floats.
func clustered(n, dimension int) [][]byte {
	r := rand.New(rand.NewPCG(7, 8))
	centres := make([][]float64, 200)
	for i := range centres {
		for range dimension {
			centres[i] = append(centres[i], r.NormFloat64())
		}
	}
	all := make([][]byte, n)
	for i := range all {
		for _, x := range centres[r.IntN(len(centres))] {
			all[i] = binary.LittleEndian.AppendUint32(all[i], math.Float32bits(float32(x+0.7*r.NormFloat64())))
		}
	}
	return all
}

// nearest returns the ids of the vectors with the smallest angles to v. It compares all.
func nearest(all [][]byte, v []byte, n int) (ids []string) {
	order, cosines := make([]int, len(all)), make([]float64, len(all))
	for i := range all {
		order[i], cosines[i] = i, vector.Cosine(v, all[i])
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(cosines[b], cosines[a]) })
	for _, i := range order[:n] {
		ids = append(ids, itemID(i))
	}
	return ids
}

func itemID(i int) string { return fmt.Sprintf("item-%07d", i) }
