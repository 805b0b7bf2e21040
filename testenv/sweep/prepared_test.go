//go:build full || soak

package sweep

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/testenv/simfs"
)

// The sweeps in this file begin on a prepared disk. Their scripts make the same calls in each run, and a boot may rely on more
// the later the script was interrupted.

// crashPrepared is crashEverywhere on copies of disk. Most calls and classes leave the same images, so it goes from the last call
// to the first, and boots each distinct image once, with the most that may be relied on.
func crashPrepared(t *testing.T, what string, disk *simfs.FS, s script) {
	t.Parallel()
	whole := disk.Clone()
	if err := s(t, whole)()(whole.Crash(simfs.Strict, 0)); err != nil {
		t.Fatalf("%s: power off at the end: %v", what, err)
	}
	_, changes := whole.Calls()
	seen := map[[sha256.Size]byte]bool{}
	sound, taken, turn := 0, 0, 0
	for cut := changes; cut >= 1; cut-- {
		classes := slices.DeleteFunc(simfs.Crashes(), func(simfs.Crash) bool { turn++; return turn%stride != 0 })
		if len(classes) == 0 {
			continue
		}
		fs := disk.Clone()
		fs.CutPowerAt(cut)
		remember := s(t, fs)
		fs.CutPower() // Pebble removes obsolete files in the background, so the number of calls may differ by a few
		for _, class := range classes {
			i, h := image{cut: cut, class: class, seed: uint64(cut)}, sha256.New()
			do(t, dump(h, fs.Crash(class, i.seed), "/"))
			content := [sha256.Size]byte(h.Sum(nil))
			taken++
			if !seen[content] {
				if err := bootTwice(fs, i, remember); err != nil {
					t.Errorf("%s: %s: %v", what, i, err)
					continue
				}
			}
			seen[content] = true
			sound++
		}
	}
	report(t, "%s: %d of %d crash images sound, %d distinct, of %d places to crash", what, sound, taken, len(seen), changes)
}

// dump writes the names and contents of everything at and below path.
func dump(w io.Writer, fs *simfs.FS, path string) error {
	info, err := fs.Stat(path)
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintln(w, path, info.IsDir(), info.Size()); err != nil {
		return err
	}
	if info.IsDir() {
		names, err := fs.List(path)
		slices.Sort(names)
		for _, name := range names {
			err = errors.Join(err, dump(w, fs, fs.PathJoin(path, name)))
		}
		return err
	}
	f, err := fs.Open(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(w, io.NewSectionReader(f, 0, info.Size()))
	return errors.Join(err, f.Close())
}

// withReads adds the failure of calls that change nothing.
func withReads() []failure {
	return append(failures(), failure{"EIO of a read", func(k simfs.OpKind) bool { return !k.Changes() }, simfs.Fault{Err: syscall.EIO}})
}

// failPrepared is failEverywhere on copies of disk, for a script that continues after the error until it has finished. The power
// fails afterwards. After a failed sync the process is also started again on the same kernel, which shows more than the disk has.
func failPrepared(t *testing.T, what string, disk *simfs.FS, ways []failure, s func(*testing.T, *simfs.FS, *trap) (remember func() boot)) {
	t.Parallel()
	sound, runs := 0, 0
	for i, f := range ways {
		for call := 1 + 7*i%stride; ; call += stride {
			fs, p := disk.Clone(), &trap{failure: f, nth: int64(call)}
			p.set(fs)
			remember := s(t, fs, p)
			fs.SetFault(nil)
			op := p.sprung.Load()
			if op == nil {
				break
			}
			var err error
			runs++
			if op.Kind == simfs.OpSync {
				err = restart(fs, remember)
			} else {
				err = remember()(fs.Crash(simfs.Strict, 0))
			}
			if err != nil {
				t.Errorf("%s: %s: %v", what, p, err)
				continue
			}
			sound++
		}
	}
	report(t, "%s: %d of %d failed calls survived", what, sound, runs)
}
