// Package keyfile reads files that contain keys, tokens, passwords and certificates.
//
// It accepts the output of Windows editors and shells: a byte order mark, UTF-16 with a byte order mark, and
// any line endings. Errors include the file name but never its contents. File permissions are checked by
// package auth.
package keyfile

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"regexp"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// MaxBytes is the default file size limit. It fits any certificate bundle, but prevents a wrong path from
// exhausting memory.
const MaxBytes = 16 << 20

const byteOrderMark = "\ufeff"

// Read reads a file or pipe and normalizes it with Text. All errors, including exceeding maxBytes, are of
// type *fs.PathError.
func Read(path string, maxBytes int64) ([]byte, error) {
	content, err := readBytes(path, maxBytes)
	return Text(content), err
}

// asciiRun is part of every key that is written as text. Random bytes that are decoded as UTF-16 practically never have it.
var asciiRun = regexp.MustCompile(`[[:ascii:]]{4}`)

// ReadSecret is like Read, for a file that may hold a binary secret. It preserves line endings, and does not
// treat random bytes as UTF-16 just because they start with a byte order mark.
func ReadSecret(path string, maxBytes int64) ([]byte, error) {
	content, err := readBytes(path, maxBytes)
	text := Decode(content)
	if hasUTF16Mark(content) && !asciiRun.Match(text) {
		return content, err
	}
	return text, err
}

// ReadPair is tls.LoadX509KeyPair for the files that Read accepts.
func ReadPair(certPath, keyPath string) (tls.Certificate, error) {
	cert, err := Read(certPath, MaxBytes)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := Read(keyPath, MaxBytes)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

func readBytes(path string, maxBytes int64) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()

	content, err := io.ReadAll(io.LimitReader(file, maxBytes+1))
	if err != nil {
		return nil, err
	}
	if int64(len(content)) > maxBytes {
		return nil, &fs.PathError{Op: "read", Path: path, Err: fmt.Errorf("the file has more than %d bytes", maxBytes)}
	}
	return content, nil
}

// Decode converts UTF-16 to UTF-8, and removes a leading byte order mark. It changes nothing else, which suits a password.
func Decode(content []byte) []byte {
	// An odd last byte, such as a newline that a Unix tool appended, must not become part of the key.
	if hasUTF16Mark(content) {
		content = content[:len(content)-len(content)%2]
	}

	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), content) // It replaces invalid input, and never fails.
	return text
}

func hasUTF16Mark(content []byte) bool {
	return bytes.HasPrefix(content, []byte("\xff\xfe")) || bytes.HasPrefix(content, []byte("\xfe\xff"))
}

// unmarkedUTF16 matches ASCII in UTF-16, in either byte order.
var unmarkedUTF16 = regexp.MustCompile(`(?:[ -~]\x00){3}`)

// CheckEncoding returns an error if text, all or part of a result of Text, is still UTF-16 because the file
// had no byte order mark.
func CheckEncoding(text string) error {
	if unmarkedUTF16.MatchString(text) {
		return errors.New("the text is in UTF-16, but the file does not begin with a UTF-16 byte order mark; save the whole file as UTF-8")
	}
	return nil
}

// Text is like Decode, for line-oriented files. It normalizes line endings and removes the embedded byte
// order marks left by concatenating files. A lone carriage return also ends a line, because otherwise a
// comment would swallow the key after it.
func Text(content []byte) []byte {
	plain := strings.NewReplacer(byteOrderMark, "", "\r\n", "\n", "\r", "\n")
	return []byte(plain.Replace(string(Decode(content))))
}

// ClientKey extracts the API key from a client's key file, which contains either the key alone or one NAME
// ROLES KEY line as printed by "tidalctl keys new". Anything else is returned trimmed, for the caller to
// reject.
func ClientKey(text []byte) string {
	var lines []string
	for _, line := range Lines(text) {
		lines = append(lines, line)
	}

	if len(lines) == 1 {
		if fields := strings.Fields(lines[0]); len(fields) == 3 && roleList.MatchString(fields[1]) {
			return fields[2]
		}
	}
	return strings.TrimSpace(string(Text(text)))
}

// roleList distinguishes the second field of a key line from a header or an assignment, such as
// "Authorization: Bearer KEY".
var roleList = regexp.MustCompile(`^[a-z]+(:[\w.~%-]+)?(,[a-z]+(:[\w.~%-]+)?)*$`)

// Lines yields the trimmed lines of Text(content) with their 1-based numbers. It skips blank lines and #
// comments.
func Lines(content []byte) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for i, line := range strings.Split(string(Text(content)), "\n") {
			line = strings.TrimSpace(line)
			if line != "" && line[0] != '#' && !yield(i+1, line) {
				return
			}
		}
	}
}
