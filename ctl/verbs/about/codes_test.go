package about

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/data/transfer"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/hosts/rotation"
	"github.com/tidaldb/tidal/ctl/verbs/kit/hostaccess"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestExplanations_HaveAdviceAndErrorsOfCommands(t *testing.T) {
	codes := []string{
		transfer.ConflictPositions, transfer.ConflictOtherRestore, transfer.ConflictOwnData, transfer.ConflictDeleted, transfer.ConflictData,
		transfer.ConflictUnknownItems, transfer.ConflictSalt, transfer.ConflictSignals, bundle.CodeOtherMember, bundle.CodeOlderBundle, bundle.CodeEditedFile,
		rotation.CodeUnfinished, rotation.CodeBusy, rotation.CodeMembersDiffer, rotation.CodeUnknownKey,
		bundle.CodeStaleBundle, bundle.CodeNoCertificate, bundle.CodeFileElsewhere, hostaccess.CodeStaleDirectory, rotation.CodeUnknownName,
		rotation.CodeUnwritten, rotation.CodeNotUsed, rotation.CodeNoRotation, rotation.CodeTooLate,
		restoration.CodeAlreadyRestored, restoration.CodeUnfinished, restoration.CodeNoRestore, restoration.CodeHostNotReady,
		restoration.CodeNoBackup, restoration.CodeNoCertificate, restoration.CodeNoVoter, restoration.CodeUnlistedVoter, restoration.CodeOvertaken,
		"clock_skew", "members_changed", "not_mounted", "recipients", "still_running",
	}
	for _, r := range verdict.Remedies() {
		codes = append(codes, r.Code)
	}

	all := explanations()
	for _, code := range codes {
		i := slices.IndexFunc(all, func(x api.Explanation) bool { return x.Code == code })
		if i < 0 {
			t.Errorf("%s is not explained", code)
			continue
		}
		text := all[i].Title + all[i].Means + strings.Join(all[i].Try, "")
		if strings.Contains(text, "{") || code == "clock_skew" && strings.Contains(text, "`") {
			t.Errorf("%s has a placeholder or markup: %s", code, text)
		}
	}
}
