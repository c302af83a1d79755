package leftbehind

import (
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// usersCauses replaces the texts of causes for CodeUsers.
var usersCauses = map[string]struct{ reason, remedy text }{
	CauseNotRequested: {
		causes[CauseNotRequested].reason,
		"between MinIO servers, add --users or set migration.users=true; otherwise create them at the destination",
	},
	CauseUnsupported: {
		"the destination lacks MinIO's admin API",
		"create the ones that you need at the destination",
	},
	CauseNoAccess: {
		"these keys cannot use their buckets at the destination yet",
		"grant the access there, or give the applications new keys, before you switch",
	},
	CauseManual: {"these are not carried", causes[CauseManual].remedy},
	CauseDiffers: {
		"carried keys may STILL WORK after their expiry dates",
		"correct or remove them at the destination",
	},
	CausePending: {
		"wait for the last pass",
		"the cutover or --final creates and verifies them",
	},
	CauseFailed: {
		"the migration cannot finish like this",
		"remove the cause before you stop writes",
	},
	CauseStopsWrites: {
		"these keys have lost write access, at the destination too",
		"if their applications must write, grant that at the destination",
	},
	CauseAdapted: {
		"these keys get rights at the destination that they have lost at the source",
		"check that each of them should have those rights",
	},
	CauseOnlyDestination: {
		"these keys exist only at the destination, and can access migrated buckets",
		"remove them there, or accept them with migration.users_exclude",
	},
}

// usersEntries returns the entries for the identities of a whole server.
func usersEntries(spec *fsm.Spec, facts []Facts) (list []client.Leftover) {
	var u *fsm.Users
	if len(facts) > 0 {
		u = facts[len(facts)-1].Users
	}
	if u == nil || u.Unread && u.Problem == "" {
		return []client.Leftover{{Code: CodeUsers, Cause: CauseUnknown}}
	}
	left := CauseManual
	switch {
	case !spec.Migration.Users:
		left = CauseNotRequested
	case u.Unsupported:
		left = CauseUnsupported
	}
	for cause, detail := range map[string]string{
		left: u.Left, CauseDiffers: u.Expiry, CauseNoAccess: u.NoAccess, CausePending: u.Missing, CauseFailed: u.Problem,
		CauseStopsWrites: u.Revoked, CauseAdapted: u.Restored, CauseOnlyDestination: u.Extra,
	} {
		if detail != "" {
			blocks := cause == CauseFailed && (spec.Migration.Users || u.Revives)
			list = append(list, client.Leftover{Code: CodeUsers, Cause: cause, Detail: detail, Blocks: blocks})
		}
	}
	return list
}
