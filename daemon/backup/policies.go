package backup

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/api"
)

// PoliciesDirectory holds the backup policies of the cluster that writes to the store. They are kept apart from the
// backups, so that a restore to an earlier point does not go back to an earlier retention.
//
//	policies/SEQUENCE-BLAKE3.json   a Policies; the file with the highest sequence number is current
//
// Each change adds a file, because a write-once bucket cannot replace one. The files are not encrypted, because agents
// have no identity, and read them before they prune.
const PoliciesDirectory = "policies"

// maxPoliciesBytes bounds a file in PoliciesDirectory.
const maxPoliciesBytes = 4 << 20

var policiesPattern = regexp.MustCompile(`^` + PoliciesDirectory + `/([0-9]{10})-([0-9a-f]{64})\.json$`)

// Policies is all of one cluster's backup policies, including those for its other stores.
type Policies struct {
	ClusterID string `json:"cluster_id"`
	api.BackupPolicies
	// Voters has the HTTP address of each of the cluster's voters, by name. After a disaster, it tells a restore which hosts may
	// still have data.
	Voters map[string]string `json:"voters,omitempty"`
}

// EnabledStores returns the stores to which p's cluster was backing up.
func (p Policies) EnabledStores() (stores []string) {
	for _, policy := range p.Stores {
		if policy.Enabled && policy.ClusterID == p.ClusterID { // Any other is paused.
			stores = append(stores, policy.Store)
		}
	}
	return stores
}

// policiesFile is a file in PoliciesDirectory.
type policiesFile struct {
	api.SnapshotFile
	sequence uint64
}

// currentPoliciesFile returns the zero value if the store has no policies.
func currentPoliciesFile(ctx context.Context, s Store) (current policiesFile, _ error) {
	entries, err := s.List(ctx, PoliciesDirectory+"/")
	if err != nil {
		return current, fmt.Errorf("list the store's backup policies: %w", err)
	}

	for _, e := range entries {
		parts := policiesPattern.FindStringSubmatch(e.Name)
		if parts == nil || e.Name < current.Name {
			continue
		}

		current.SnapshotFile = api.SnapshotFile{Name: e.Name, Bytes: e.Bytes, Sum: parts[2]}
		current.sequence, _ = strconv.ParseUint(parts[1], 10, 64) // The pattern allows only ten digits.
	}
	return current, nil
}

func (f policiesFile) read(ctx context.Context, from Store) (p Policies, _ error) {
	if f.Bytes == 0 || f.Bytes > maxPoliciesBytes {
		return p, &DamagedError{f.Name, fmt.Sprintf("it has %d bytes", f.Bytes)}
	}

	var text bytes.Buffer
	if err := ReadFile(ctx, from, f.Name, f.SnapshotFile, &text); err != nil {
		return p, err
	}
	if err := json.Unmarshal(text.Bytes(), &p); err != nil {
		return Policies{}, &DamagedError{f.Name, err.Error()}
	}
	return p, nil
}

// ReadPolicies returns the policies that were last saved in a store, or the zero value if none were. It returns a
// *DamagedError if their file is corrupt.
func ReadPolicies(ctx context.Context, from Store) (Policies, error) {
	current, err := currentPoliciesFile(ctx, from)
	if err != nil || current.Name == "" {
		return Policies{}, err
	}
	return current.read(ctx, from)
}

// SavePolicies durably makes p the store's current policies. It writes nothing if they already are, and are intact.
func SavePolicies(ctx context.Context, to Store, p Policies) error {
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	hash := blake3.Sum256(text)
	sum := hex.EncodeToString(hash[:])

	current, err := currentPoliciesFile(ctx, to)
	if err != nil {
		return err
	}
	if current.Sum == sum {
		_, err := current.read(ctx, to)
		if _, isCorrupt := errors.AsType[*DamagedError](err); !isCorrupt {
			return err
		}
	}

	name := fmt.Sprintf("%s/%010d-%s.json", PoliciesDirectory, current.sequence+1, sum)
	if err := to.Put(ctx, name, bytes.NewReader(text), int64(len(text))); err != nil {
		return fmt.Errorf("store the backup policies: %w", err)
	}
	return to.Sync(ctx, []string{name})
}

// CopyPolicies gives another store the current policies of this one, if it has any. Corrupt policies must not keep
// the data from being copied, so they cause only a call to warn.
func CopyPolicies(ctx context.Context, to, from Store, warn func(string)) error {
	p, err := ReadPolicies(ctx, from)
	if damage, isCorrupt := errors.AsType[*DamagedError](err); isCorrupt {
		warn(PoliciesMayRevert(damage))
		return nil
	}
	if err != nil || p.Revision == 0 {
		return err
	}
	return SavePolicies(ctx, to, p)
}

// PoliciesMayRevert explains to an operator what it means that a store's policies are corrupt.
func PoliciesMayRevert(damage *DamagedError) string {
	return "check the backup policies after a restore, because the store's record of later changes is corrupt: " + damage.Error()
}
