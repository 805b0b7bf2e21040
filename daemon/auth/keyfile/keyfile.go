// Package keyfile reads files with keys, tokens, passwords and certificates, for tidald and tidalctl.
//
// It accepts what the editors and shells of Windows save: a byte order mark, UTF-16 with such a mark, and any line endings.
// Errors name the file, and contain nothing of its content. Package auth checks the permissions of a member's files.
package keyfile

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"regexp"
	"strings"
	"unicode/utf16"
)

// MaxBytes is the limit for files that have no smaller one. Any bundle of certificates fits, and a wrong path does not fill the memory.
const MaxBytes = 16 << 20

const byteOrderMark = "\ufeff"

// Read returns the Text of a file, which may be a pipe. Errors are *fs.PathError, also for more than maxBytes.
func Read(path string, maxBytes int64) ([]byte, error) {
	content, err := readBytes(path, maxBytes)
	return Text(content), err
}

// asciiRun is part of every key that is written as text. Random bytes that are decoded as UTF-16 practically never have it.
var asciiRun = regexp.MustCompile(`[[:ascii:]]{4}`)

// ReadSecret is Read for a file that may be one secret of arbitrary bytes. It keeps line endings, and it does not take random
// bytes for UTF-16 because of the first two.
func ReadSecret(path string, maxBytes int64) ([]byte, error) {
	content, err := readBytes(path, maxBytes)
	if text, ok := fromUTF16(content); ok && !asciiRun.Match(text) {
		return content, err
	}
	return Decode(content), err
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
	if text, ok := fromUTF16(content); ok {
		content = text
	}
	return bytes.TrimPrefix(content, []byte(byteOrderMark))
}

// fromUTF16 converts content to UTF-8 if it begins with a byte order mark of UTF-16.
func fromUTF16(content []byte) (text []byte, ok bool) {
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if len(content) < 2 || order.Uint16(content) != 0xfeff {
			continue
		}
		units := make([]uint16, len(content)/2)
		for i := range units {
			units[i] = order.Uint16(content[2*i:])
		}
		return []byte(string(utf16.Decode(units))), true
	}
	return nil, false
}

// unmarkedUTF16 matches ASCII in UTF-16, in either byte order.
var unmarkedUTF16 = regexp.MustCompile(`(?:[ -~]\x00){3}`)

// CheckEncoding returns an error for a Text, or a line of it, that is still UTF-16 because no byte order mark began the file.
func CheckEncoding(text string) error {
	if unmarkedUTF16.MatchString(text) {
		return errors.New("the text is in UTF-16, but the file does not begin with a UTF-16 byte order mark; save the whole file as UTF-8")
	}
	return nil
}

// Text is Decode for a file of lines. It ends them with line feeds, and removes the byte order marks that joined files have in the
// middle. A lone carriage return ends a line too, because otherwise a comment would swallow the key after it.
func Text(content []byte) []byte {
	plain := strings.NewReplacer(byteOrderMark, "", "\r\n", "\n", "\r", "\n")
	return []byte(plain.Replace(string(Decode(content))))
}

// ClientKey returns the API key in the text of a client's file. That has the key alone, or one line NAME ROLES KEY as "tidalctl keys new"
// prints it. Any other text is returned without the spaces around it, for the caller to refuse.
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

// roleList tells the second field of a line with a key from that of a header or an assignment, as in "Authorization: Bearer KEY".
var roleList = regexp.MustCompile(`^[a-z]+(,[a-z]+)*$`)

// Lines yields the lines in the Text of content, with their numbers from 1 and without the spaces around them. It skips empty
// lines, and comments, which begin with #.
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
