package snapshot

import (
	"errors"
	"fmt"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/state"
)

// Errors of a Stager after which the consumer should retry.
var (
	ErrStaging = errors.New("an artifact is being staged")
	ErrBusy    = errors.New("as many transfers are under way as this member allows")
	ErrGone    = errors.New("this artifact is no longer offered")
	ErrClosed  = errors.New("the replica that staged artifacts was closed")
)

// BehindError reports that the source has not applied the requested index yet. The consumer should retry.
type BehindError struct{ Want, Have uint64 }

func (e *BehindError) Error() string {
	return fmt.Sprintf("an artifact must hold index %d, state here is at %d", e.Want, e.Have)
}

// ManifestError refuses an invalid manifest. Nothing of it was used.
type ManifestError struct{ Detail string }

func (e *ManifestError) Error() string { return "manifest refused: " + e.Detail }

// FormatError refuses an artifact that this binary cannot use, because a newer binary made it or because this
// binary lacks one of its features.
type FormatError struct {
	Pebble, State uint32
	Missing       ident.Capabilities
}

func (e *FormatError) Error() string {
	if e.Missing != 0 {
		return fmt.Sprintf("upgrade_required: the artifact makes use of %s, which this binary lacks", e.Missing)
	}
	return fmt.Sprintf("upgrade_required: the artifact has formats %d and %d, this binary reads up to %d and %d", e.Pebble, e.State, state.Format, StateFormat)
}

// NoRoomError reports that an artifact does not fit on the disk. Both numbers count its received part as free space.
type NoRoomError struct{ Need, Free uint64 }

func (e *NoRoomError) Error() string {
	return fmt.Sprintf("an artifact needs %d bytes of disk, %d are free", e.Need, e.Free)
}

// TooLargeError reports that a stager has lent no artifact, because the consumer has no room for one.
type TooLargeError struct{ Bytes uint64 }

func (e *TooLargeError) Error() string {
	return fmt.Sprintf("an artifact takes %d bytes, which is more than the consumer can store", e.Bytes)
}

// ProofError reports that the files of an artifact match its manifest, but that the state in them cannot be read
// or is not the one that the manifest describes: the source's data is bad.
type ProofError struct {
	Source   ident.MemberID
	Artifact ID
	Err      error
}

func (e *ProofError) Error() string {
	return fmt.Sprintf("artifact %s of member %s refused: %v", e.Artifact, e.Source, e.Err)
}

func (e *ProofError) Unwrap() error { return e.Err }

// TransferError reports that received data does not match the manifest.
type TransferError struct {
	Source ident.MemberID
	File   string
	Detail string
}

func (e *TransferError) Error() string {
	return fmt.Sprintf("artifact of member %s: file %s: %s", e.Source, e.File, e.Detail)
}
