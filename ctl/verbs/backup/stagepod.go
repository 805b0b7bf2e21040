package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/tidaldb/tidal/ctl/data/backupagent"
	"github.com/tidaldb/tidal/ctl/data/staging"
)

// The init container's variables.
const (
	envPodName = "POD_NAME"
	// envSecretDir names the directory in which the bucket's Secret is mounted, which is empty if that is missing.
	envSecretDir = "BUCKET_SECRET_DIR"
	// envClusterMarker names the ConfigMap which shows that the cluster has been created. It is set only if that exists.
	envClusterMarker = "CLUSTER_MARKER"
)

// prepareInPod decides whether an init container stages the backup. Every voter's pod runs it at each start for as
// long as the StatefulSet exists, but only the first pod of a new cluster may need the store or the identity. It
// returns the reason for not staging, or "".
func (s *stageOptions) prepareInPod(ctx context.Context) (reason string, _ error) {
	pod := s.f.Env(envPodName)
	if pod == "" {
		return "", errors.New("--first-pod needs the pod's own name in " + envPodName)
	}
	if pod != s.firstPod {
		return "only " + s.firstPod + " restores, and the other members join it", nil
	}

	dir := staging.DataDir(s.dataDir)
	occupant, err := dir.Occupant()
	switch {
	case err != nil:
		return "", err
	case occupant != "":
		return "this member has data", nil
	case dir.IsStaged():
		return "the backup is already staged", nil
	}

	// The volume is new. An unfinished copy would keep the member from joining the others.
	if marker := s.f.Env(envClusterMarker); marker != "" {
		return "the ConfigMap " + marker + " shows that the restore has finished; if all volumes are lost, restore a current backup", dir.RemovePartial()
	}
	if members, err := s.roster(ctx); err == nil && members.ClusterID != "" {
		return "the other members have formed cluster " + members.ClusterID, dir.RemovePartial()
	}
	return "", s.checkBucketSecret()
}

// checkBucketSecret returns an error if the pod lacks the bucket's Secret. The Secret may name another endpoint, so the
// default one could lead to a stranger's bucket of the same name.
func (s *stageOptions) checkBucketSecret() error {
	dir := s.f.Env(envSecretDir)
	if dir == "" {
		return nil
	}

	secret, err := readSecret(dir)
	if err == nil && len(secret) == 0 {
		return fmt.Errorf("%w; it needs at least one entry, such as AWS_REGION", backupagent.ErrNoSecret)
	}
	return err
}
