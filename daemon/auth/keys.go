package auth

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// Limits of an API key. A key of 16 characters cannot be guessed by trying.
const (
	minKeyBytes = 16
	maxKeyBytes = 512
)

// keyFileForm is what a line of the key file looks like.
const keyFileForm = "NAME ROLES KEY, like: gateway read,write 9f86d081884c7d65"

// Names of keys that no line of the file names.
const (
	unnamedKey = "unnamed"       // a line with only a key
	EnvKey     = "TIDAL_API_KEY" // the key from the environment
)

// Keys are the API keys of a member. The zero Keys contains none.
type Keys struct {
	all []apiKey
	// bySum and byName hold positions in all, by a secret's hash and by a key's name.
	bySum  map[[sha256.Size]byte]int
	byName map[string][]int
	// bare are the lines of the file that contain only a key.
	bare []int
	// doubts and formerDoubts are the sentences that Doubts returns.
	doubts, formerDoubts []string
	// formerLines are the lines of the file with former secrets.
	formerLines []formerLine
	// inFile has the secrets in those lines, by the secret that has replaced them.
	inFile map[string][]formerSecret
	// replaced has the secrets that keys had before a reload, by the name of the key.
	replaced map[string][]formerSecret
	// others is what KeySet.OtherSecrets returns, by valid secret.
	others map[string]otherSecrets
}

// While a key is replaced, a second line has its name with one of these suffixes. Both secrets then authenticate the same
// principal, so rates, consumers of change feeds and scoped tokens work with either.
const (
	NextSuffix = "+next"
	OldSuffix  = "+old"
)

// CutKeySuffix splits the first field of a line into the name of the key and NextSuffix, OldSuffix or "".
func CutKeySuffix(field string) (name, suffix string) {
	for _, suffix := range []string{NextSuffix, OldSuffix} {
		if name, found := strings.CutSuffix(field, suffix); found {
			return name, suffix
		}
	}
	return field, ""
}

type apiKey struct {
	Principal
	suffix string // of its name in the file
	// sum is the SHA-256 of the secret. All sums have one length, so a comparison reveals nothing about the
	// length of a secret.
	sum [sha256.Size]byte
	// secret verifies the tokens that the key has signed.
	secret []byte
	line   int // in the file, from 1; 0: from the environment
	used   *lastUse
}

// LoadKeys reads the file of API keys at path, and adds the key from the environment, which has all roles.
// Either argument may be empty; if both are, there are no keys, and LoadKeys returns nil.
//
// A line of the file is
//
//	NAME ROLES KEY
//
// separated by blanks. ROLES is a list with commas, see ParseGrants. A line with only a key has all roles. Empty lines and
// lines that begin with # are ignored, except for those of package former. The file is UTF-8, or UTF-16 with a byte order mark, with any line endings.
// A line with one field is wrong unless it looks like a generated secret, and so is a placeholder.
// Every name and every key stands in one line. The error is a *FileError that lists the wrong lines, or is about the key from
// the environment.
func LoadKeys(path, fromEnv string) (*Keys, error) {
	if path == "" && fromEnv == "" {
		return nil, nil
	}
	k := &Keys{}
	if fromEnv != "" {
		if err := checkKey(fromEnv); err != nil {
			return nil, fmt.Errorf("%s: %w", EnvKey, err)
		}
		k.insert(apiKey{Principal: Principal{Name: EnvKey, Roles: Roles()}, sum: sha256.Sum256([]byte(fromEnv)), secret: []byte(fromEnv), used: &lastUse{}})
	}
	if path == "" {
		return k, nil
	}
	text, err := readSecret(path, MaxKeyFileBytes)
	if err != nil {
		return nil, err
	}
	if err := k.parse(text); err != nil {
		return nil, &FileError{Path: path, Detail: err.Error()}
	}
	return k, nil
}

// ParseKeys is LoadKeys for the content of a file. Its error lists the wrong lines.
func ParseKeys(text []byte) (*Keys, error) {
	k := &Keys{}
	if len(text) > MaxKeyFileBytes {
		return k, fmt.Errorf("has %d bytes, limit %d", len(text), MaxKeyFileBytes)
	}
	return k, k.parse(text)
}

// maxLineErrors bounds the wrong lines that an error lists.
const maxLineErrors = 5

// parse adds the keys in the text of a key file. The error lists the wrong lines, and contains nothing of them:
// any field may be a secret in the wrong place.
func (k *Keys) parse(text []byte) error {
	before := len(k.all)
	var wrong []string
	for n, line := range keyfile.Lines(text) {
		if err := keyfile.CheckEncoding(line); err != nil {
			return fmt.Errorf("line %d: %w", n, err)
		}

		fields := strings.Fields(line)
		key, err := parseKey(fields)
		if err == nil {
			key.line = n
			err = k.add(key)
		}
		if err != nil {
			wrong = append(wrong, fmt.Sprintf("line %d: %v", n, err))
		} else if why := doubt(fields[len(fields)-1]); why != "" {
			k.doubts = append(k.doubts, fmt.Sprintf("line %d: %s", n, why))
		}
	}
	switch more := len(wrong) - maxLineErrors; {
	case more > 0:
		return fmt.Errorf("%s; and %d more", strings.Join(wrong[:maxLineErrors], "; "), more)
	case len(wrong) > 0:
		return errors.New(strings.Join(wrong, "; "))
	case len(k.all) == before:
		return errors.New("contains no key; expected " + keyFileForm)
	}

	k.readFormer(text, time.Now())
	return nil
}

// add adds a key of the file, unless its name or its secret is taken: then it would not be clear which roles a
// secret has, or which key an operation names.
func (k *Keys) add(key apiKey) error {
	var rivals []int
	if i, taken := k.bySum[key.sum]; taken {
		rivals = append(rivals, i)
	}
	if key.Name != unnamedKey {
		rivals = append(rivals, k.byName[key.Name]...)
	}

	for _, i := range rivals {
		other := k.all[i]
		where := fmt.Sprintf("on line %d", other.line)
		if other.line == 0 {
			where = "in " + EnvKey
		}
		bare := key.Name == unnamedKey && (other.Name == unnamedKey || other.line == 0)
		if key.sum == other.sum && !bare {
			return fmt.Errorf("the same key already appears %s", where)
		}
		if key.Name != other.Name || key.Name == unnamedKey {
			continue
		}
		if key.suffix == other.suffix {
			return fmt.Errorf("the name is taken %s; a second key needs a name of its own, or NAME%s to replace the first", where, NextSuffix)
		}
		if !slices.Equal(slices.Sorted(slices.Values(key.Roles)), slices.Sorted(slices.Values(other.Roles))) {
			return fmt.Errorf("the key with the same name %s has different roles", where)
		}
		if !slices.Equal(key.Collections, other.Collections) {
			return fmt.Errorf("the key with the same name %s has different collections", where)
		}
	}
	if key.Name == unnamedKey {
		k.bare = append(k.bare, key.line)
	}
	k.insert(key)
	return nil
}

func (k *Keys) insert(key apiKey) {
	if k.bySum == nil {
		k.bySum = map[[sha256.Size]byte]int{}
		k.byName = map[string][]int{}
	}

	k.bySum[key.sum] = len(k.all)
	k.byName[key.Name] = append(k.byName[key.Name], len(k.all))
	k.all = append(k.all, key)
}

// keyNames have the form of names of members.
var keyNames = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$`)

// IsKeyName reports whether a line of the key file can give a key this name.
func IsKeyName(name string) bool { return keyNames.MatchString(name) && name != unnamedKey }

// parseKey reads the fields of one line.
func parseKey(fields []string) (apiKey, error) {
	key := apiKey{Principal: Principal{Name: unnamedKey, Roles: Roles()}, used: &lastUse{}}
	secret := fields[len(fields)-1]
	switch len(fields) {
	case 1:
	case 3:
		key.Name, key.suffix = CutKeySuffix(fields[0])
		if !IsKeyName(key.Name) {
			return key, errors.New("the name must have up to 63 letters, digits, dashes, dots and underscores, and must not be " + unnamedKey + "; expected " + keyFileForm)
		}
		granted, err := ParseGrants(strings.Split(fields[1], ","))
		if err != nil {
			return key, err
		}
		key.Roles = granted.Roles
		key.Collections = granted.Collections
	default:
		return key, fmt.Errorf("%d fields; expected %s", len(fields), keyFileForm)
	}
	if what := notAKey(secret, len(fields) == 1); what != "" {
		return key, fmt.Errorf("%s is not a key (a comment begins with #); expected %s", what, keyFileForm)
	}
	if err := checkKey(secret); err != nil {
		return key, fmt.Errorf("%w; expected %s", err, keyFileForm)
	}
	key.sum, key.secret = sha256.Sum256([]byte(secret)), []byte(secret)
	return key, nil
}

// checkKey checks the characters of a secret, without repeating them.
func checkKey(secret string) error {
	if len(secret) < minKeyBytes || len(secret) > maxKeyBytes {
		return fmt.Errorf("the key has %d bytes, limit %d to %d", len(secret), minKeyBytes, maxKeyBytes)
	}
	for _, c := range []byte(secret) {
		if c <= ' ' || c > '~' {
			return errors.New("the key has a character that a header cannot contain: use letters, digits and punctuation")
		}
	}
	return nil
}

// Find returns the key with this secret.
func (k *Keys) Find(secret string) (Principal, bool) {
	// The lookup's timing could at most reveal part of a hash, which does not help to guess a secret.
	found, ok := k.bySum[sha256.Sum256([]byte(secret))]
	if !ok {
		return Principal{}, false
	}

	k.all[found].used.record()
	return k.all[found].Principal, true
}

// Bare returns the lines of the file that contain only a key, which therefore has all roles.
func (k *Keys) Bare() []int { return k.bare }

// Warning says which lines of the file contain only a key; empty: none does.
func (k *Keys) Warning() string {
	if k == nil || len(k.bare) == 0 {
		return ""
	}
	lines := make([]string, len(k.bare))
	for i, n := range k.bare {
		lines[i] = "line " + strconv.Itoa(n)
	}
	return fmt.Sprintf("%s: a key without a name has all roles; expected %s", strings.Join(lines, ", "), keyFileForm)
}

// Doubts returns a sentence for each line of the file whose key is valid, but probably not what was meant, such as a key
// in quotes. The sentences contain nothing of the lines.
func (k *Keys) Doubts() []string {
	if k == nil {
		return nil
	}
	return slices.Concat(k.doubts, k.formerDoubts)
}

// String returns the number of keys.
func (k *Keys) String() string { return fmt.Sprintf("%d keys", len(k.all)) }

// GoString keeps the secrets out of %#v, too.
func (k *Keys) GoString() string { return k.String() }
