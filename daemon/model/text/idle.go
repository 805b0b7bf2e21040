package text

import "sync"

// borrowedKnownSets limits a borrowed Analyzer's term cache to 512 KB, because every concurrent read has one.
const borrowedKnownSets = 1 << 13

// idleAnalyzers pools released analyzers.
var idleAnalyzers sync.Pool

// BorrowAnalyzer is like NewAnalyzerOf, for a caller that analyzes only a few words. A pooled Analyzer keeps
// its term cache, so most words need no stemming. The caller should call Release.
func BorrowAnalyzer(language string, v Version) *Analyzer {
	if a, ok := idleAnalyzers.Get().(*Analyzer); ok && a.language == language && a.version == v {
		return a
	}

	a := NewAnalyzerOf(language, v)
	a.language = language
	a.known.mostSets = borrowedKnownSets
	return a
}

// Release returns an Analyzer from BorrowAnalyzer to the pool. It must not be used afterwards.
func (a *Analyzer) Release() { idleAnalyzers.Put(a) }
