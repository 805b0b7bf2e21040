package outbox

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/command"
)

// A file of an outbox, version 1. Everything is little-endian.
//
//	header  | TIDALOUT 8 | version u16 | zero u16 | crc u32, of what stands before it |
//	frame   | length u32, of the write | crc u32 | write: one delivery, as package command has it |
//
// crc: CRC32C; that of a frame covers its offset in the file (u64), its length and the write. Frames follow each
// other without gaps up to the end. Once a file has its final name, each frame is durable before the next one is
// written.
//
// There is one file, <number>.outbox, number in 16 hex digits. Open never appends to an existing file: it writes
// the stored operations to a new file with the next number, makes it durable before it gets its name, and then
// removes the old one. (After a failed sync, the old file may be readable and yet not be on the disk.) The same
// happens when most of a file is delivered. If there are two files, the one with the higher number is valid.
const (
	fileMagic   = "TIDALOUT"
	fileVersion = 1
	fileHeader  = 16
	fileSuffix  = ".outbox"
	tempName    = "next.tmp"

	frameHeader = 8

	// runBytes is about the size of one frame, one delivery and one frame of an exchange; a single operation may
	// be larger, up to MaxOpBytes and its other keys. maxFrameBytes is above the size of any frame.
	runBytes      = 256 << 10
	maxFrameBytes = 2 << 20
)

// CorruptError reports a bad frame before a good one in a file: durable operations are lost.
type CorruptError struct {
	File   string
	Offset int64
	Detail string
}

func (e *CorruptError) Error() string {
	return fmt.Sprintf("%s is corrupt at offset %d: %s", e.File, e.Offset, e.Detail)
}

// file is the open file. It is guarded by Box.io.
type file struct {
	f     vfs.File
	path  string
	bytes int64
}

func fileName(number uint64) string { return fmt.Sprintf("%016x%s", number, fileSuffix) }

// appendHeader appends the header of a file.
func appendHeader(b []byte) []byte {
	start := len(b)
	b = append(b, fileMagic...)
	b = binary.LittleEndian.AppendUint16(b, fileVersion)
	b = binary.LittleEndian.AppendUint16(b, 0)
	return binary.LittleEndian.AppendUint32(b, durable.Checksum(b[start:]))
}

// appendFrame appends the encoding of a frame at the given offset.
func appendFrame(b []byte, offset int64, run command.Outbox) []byte {
	write := encodeRun(run)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(write)))
	b = binary.LittleEndian.AppendUint32(b, frameChecksum(offset, write))
	return append(b, write...)
}

func frameChecksum(offset int64, write []byte) uint32 {
	b := binary.LittleEndian.AppendUint64(make([]byte, 0, 12+len(write)), uint64(offset))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(write)))
	return durable.Checksum(append(b, write...))
}

// encodeRun returns the write that delivers run.
func encodeRun(run command.Outbox) []byte {
	return command.EncodeWrite(command.Write{Records: []command.Record{run}})
}

// createFile creates the file with the given number and runs. Content and name are durable when it returns.
func createFile(fs vfs.FS, dir string, number uint64, runs []command.Outbox) (*file, error) {
	if err := durable.MkdirAll(fs, dir, 0o700); err != nil {
		return nil, err
	}
	temp := fs.PathJoin(dir, tempName)
	f, err := fs.Create(temp, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, fmt.Errorf("create %s: %w", temp, err)
	}
	out := &file{f: f, path: fs.PathJoin(dir, fileName(number))}
	err = out.write(appendHeader(nil))
	for _, run := range runs {
		if err == nil {
			err = out.write(appendFrame(nil, out.bytes, run))
		}
	}
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = durable.Rename(fs, temp, out.path)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("write %s: %w", out.path, err), f.Close())
	}
	return out, nil
}

// append makes runs durable one after the other. If two frames were written at once, a power loss could keep the
// second without the first, which looks like damage. There is rarely more than one run.
func (f *file) append(runs []command.Outbox) error {
	for _, run := range runs {
		b := appendFrame(nil, f.bytes, run)
		if err := f.write(b); err != nil {
			return fmt.Errorf("write %d bytes to %s: %w", len(b), f.path, err)
		}
		if err := f.f.Sync(); err != nil {
			return fmt.Errorf("sync %s: %w", f.path, err)
		}
	}
	return nil
}

// write writes b, which is not used again.
func (f *file) write(b []byte) error {
	n, err := f.f.Write(b)
	f.bytes += int64(n)
	return err
}

// listFiles returns the numbers of the files in dir, ascending; none if dir does not exist.
func listFiles(fs vfs.FS, dir string) ([]uint64, error) {
	names, err := fs.List(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", dir, err)
	}
	var numbers []uint64
	for _, name := range names {
		hex, ok := strings.CutSuffix(name, fileSuffix)
		if n, err := strconv.ParseUint(hex, 16, 64); ok && err == nil && fileName(n) == name {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers, nil
}

// readFile returns the runs in a file. A bad frame with no good frame after it is a torn write that was never
// acknowledged, and is left out. A bad frame with a good one after it is damage: readFile returns the runs before
// it and a *CorruptError.
func readFile(fs vfs.FS, path string) ([]command.Outbox, error) {
	b, err := durable.ReadFile(fs, path, math.MaxInt64)
	if err != nil {
		return nil, err
	}
	return scan(path, b)
}

// scan is readFile for the content of a file. The runs alias b.
func scan(path string, b []byte) (runs []command.Outbox, err error) {
	corrupt := func(offset int64, format string, args ...any) ([]command.Outbox, error) {
		return runs, &CorruptError{File: path, Offset: offset, Detail: fmt.Sprintf(format, args...)}
	}
	header := appendHeader(nil)
	if len(b) < fileHeader || string(b[:len(fileMagic)]) != fileMagic || durable.Checksum(b[:12]) != binary.LittleEndian.Uint32(b[12:]) {
		return corrupt(0, "no header") // the header was durable before the file got its name
	}
	if version := binary.LittleEndian.Uint16(b[8:]); version != fileVersion {
		return nil, &durable.VersionError{File: path, Have: version, Max: fileVersion}
	}
	if string(b[:fileHeader]) != string(header) {
		return corrupt(0, "header %x", b[:fileHeader])
	}
	for offset := int64(fileHeader); offset < int64(len(b)); {
		write, ok := frameAt(b, offset)
		if !ok {
			for next := offset + 1; next < int64(len(b)); next++ {
				if _, ok := frameAt(b, next); ok {
					return corrupt(offset, "a bad frame, and a good one at %d", next)
				}
			}
			return runs, nil
		}
		run, err := command.DecodeOutbox(write)
		if err != nil {
			return corrupt(offset, "%v", err)
		}
		runs = append(runs, run)
		offset += frameHeader + int64(len(write))
	}
	return runs, nil
}

// frameAt returns the write in the frame at offset, or false if there is no good frame.
func frameAt(b []byte, offset int64) ([]byte, bool) {
	rest := b[offset:]
	if len(rest) < frameHeader {
		return nil, false
	}
	n := int64(binary.LittleEndian.Uint32(rest))
	if n == 0 || n > maxFrameBytes || n > int64(len(rest)-frameHeader) {
		return nil, false
	}
	write := rest[frameHeader : frameHeader+n : frameHeader+n]
	return write, frameChecksum(offset, write) == binary.LittleEndian.Uint32(rest[4:])
}
