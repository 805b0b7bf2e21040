package text

import "sync"

// borrowedKnownSets bounds the terms that a borrowed Analyzer remembers to 512 KB, because each concurrent read has one.
const borrowedKnownSets = 1 << 13

// idleAnalyzers has those that were released.
var idleAnalyzers sync.Pool

// BorrowAnalyzer is NewAnalyzerOf for a caller that sees few words. The Analyzer may still have the terms that it has found for earlier
// callers, which spares most words the stemmer. The caller should call Release.
func BorrowAnalyzer(language string, v Version) *Analyzer {
	if a, ok := idleAnalyzers.Get().(*Analyzer); ok && a.language == language && a.version == v {
		return a
	}

	a := NewAnalyzerOf(language, v)
	a.language = language
	a.known.mostSets = borrowedKnownSets
	return a
}

// Release gives an Analyzer of BorrowAnalyzer to later callers. It must not be used afterwards.
func (a *Analyzer) Release() { idleAnalyzers.Put(a) }
