package auth

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth/former"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// formerLine is a key file line that holds a previous secret.
type formerLine struct {
	former.Secret
	line int    // 1-based
	key  string // name of its API key; empty if it has expired or cannot be decrypted
}

// readFormer reads the previous secrets from the key file's text. An invalid line is only a warning, because
// earlier releases treat it as a comment, and because rejecting the file could block a key revocation.
func (k *Keys) readFormer(text []byte, now time.Time) {
	for i, line := range strings.Split(string(keyfile.Text(text)), "\n") {
		if !former.IsLine(line) {
			continue
		}

		secret, err := former.Parse(line)
		if err != nil {
			k.formerDoubts = append(k.formerDoubts, fmt.Sprintf("line %d: the line has no effect; %v", i+1, err))
			continue
		}
		k.formerLines = append(k.formerLines, formerLine{Secret: secret, line: i + 1})
	}
	k.openFormer(now)

	count := map[string]int{}
	for _, f := range k.formerLines {
		count[f.key]++
		switch {
		case f.key == "" && now.Before(f.Until):
			const why = "the line is incomplete, or its new secret is not one of this member's keys"
			k.formerDoubts = append(k.formerDoubts, fmt.Sprintf("line %d: the former secret has no effect, because %s", f.line, why))
		case f.key != "" && f.key != unnamedKey && count[f.key] == former.MaxPerKey+1:
			const harm = "so writes that were sent with the oldest one count twice if they are retried"
			k.formerDoubts = append(k.formerDoubts, fmt.Sprintf("line %d: the key has more than %d former secrets, %s", f.line, former.MaxPerKey, harm))
		}
	}
}

// openFormer decrypts the lines that have not expired.
func (k *Keys) openFormer(now time.Time) {
	sealed := map[former.ID][]*formerLine{}
	for i := range k.formerLines {
		if f := &k.formerLines[i]; now.Before(f.Until) {
			sealed[f.Successor] = append(sealed[f.Successor], f)
		}
	}

	// A previous secret can itself be the successor of an older one.
	type successor struct{ key, secret string }
	var queue []successor
	for _, key := range k.all {
		queue = append(queue, successor{key.Name, string(key.secret)})
	}

	k.inFile = map[string][]formerSecret{}
	for ; len(queue) > 0 && len(sealed) > 0; queue = queue[1:] {
		s := queue[0]
		id := former.IDOf(s.secret)
		for _, f := range sealed[id] {
			if secret, ok := f.Open(s.secret); ok {
				f.key = s.key
				k.inFile[s.secret] = append(k.inFile[s.secret], formerSecret{secret: secret, until: f.Until})
				queue = append(queue, successor{s.key, secret})
			}
		}
		delete(sealed, id)
	}
}

// predecessors returns all previous secrets in the key file that are sealed under secrets, directly or
// transitively.
func (k *Keys) predecessors(secrets []string) (all []formerSecret) {
	visited := map[string]bool{}
	for queue := slices.Clone(secrets); len(queue) > 0; queue = queue[1:] {
		if visited[queue[0]] {
			continue
		}
		visited[queue[0]] = true

		for _, f := range k.inFile[queue[0]] {
			all = append(all, f)
			queue = append(queue, f.secret)
		}
	}
	return all
}

// describeFormer describes the #former-secret lines for the API. The result is never nil.
func (k *Keys) describeFormer() []api.FormerSecret {
	all := []api.FormerSecret{}
	for _, f := range k.formerLines {
		all = append(all, api.FormerSecret{Fingerprint: f.Fingerprint(), Until: f.Until, Key: f.key})
	}
	return all
}

// FormerDoubts returns the subset of Doubts that concerns previous secrets.
func (k *Keys) FormerDoubts() []string { return k.formerDoubts }

// SecretsOf returns every secret that clients of the named key may have used recently: the valid ones, and
// the previous ones in the file. It returns nil if there is no such key.
func (k *Keys) SecretsOf(name string) []string {
	secrets := k.secretsByName()[name]
	for _, f := range k.predecessors(secrets) {
		if !slices.Contains(secrets, f.secret) {
			secrets = append(secrets, f.secret)
		}
	}
	return secrets
}
