package leftbehind

import (
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// usersCauses replaces the texts of causes for CodeUsers.
var usersCauses = map[string]struct{ reason, remedy text }{
	CauseNotRequested: {causes[CauseNotRequested].reason, text{
		"between MinIO servers, add --users or set migration.users=true; otherwise create them at the destination",
		"在 MinIO 服务器之间，请加上 --users 或设置 migration.users=true；否则请在目标端手动创建",
	}},
	CauseUnsupported: {
		text{"the destination lacks MinIO's admin API", "目标端没有 MinIO 的管理 API"},
		text{"create the ones that you need at the destination", "请按需在目标端手动创建"},
	},
	CauseNoAccess: {
		text{"these keys cannot use their buckets at the destination yet", "这些密钥在目标端还无法使用各自的存储桶"},
		text{"grant the access there, or give the applications new keys, before you switch", "请在切换前于目标端授权，或为应用换用新密钥"},
	},
	CauseManual: {text{"these are not carried", "以下各项不会迁移"}, causes[CauseManual].remedy},
	CauseDiffers: {
		text{"carried keys may STILL WORK after their expiry dates", "已迁移的密钥在到期后可能仍然有效"},
		text{"correct or remove them at the destination", "请在目标端更正或删除它们"},
	},
	CausePending: {
		text{"wait for the last pass", "等待最后一轮"},
		text{"the cutover or --final creates and verifies them", "将由 --final 或割接创建并验证"},
	},
	CauseFailed: {
		text{"the migration cannot finish like this", "迁移无法就此完成"},
		text{"remove the cause before you stop writes", "请在停止写入前排除原因"},
	},
	CauseStopsWrites: {
		text{"these keys have lost write access, at the destination too", "这些密钥已失去写权限，在目标端也是如此"},
		text{"if their applications must write, grant that at the destination", "如果相应的应用需要写入，请在目标端授权"},
	},
	CauseAdapted: {
		text{"these keys get rights at the destination that they have lost at the source", "这些密钥在目标端恢复了已在源端失去的权限"},
		text{"check that each of them should have those rights", "请确认每个密钥都应当拥有这些权限"},
	},
	CauseOnlyDestination: {
		text{"these keys exist only at the destination, and can access migrated buckets", "这些密钥只存在于目标端，且可以访问已迁移的存储桶"},
		text{"remove them there, or accept them with migration.users_exclude", "请在目标端删除它们，或用 migration.users_exclude 接受"},
	},
}

// UsersProblem returns why a migration could not install its users, or "" if list has no such entry.
func UsersProblem(list []client.Leftover) string {
	for _, l := range list {
		if l.Code == CodeUsers && l.Cause == CauseFailed {
			return l.Detail
		}
	}
	return ""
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
			blocks := cause == CauseFailed && spec.Migration.Users
			list = append(list, client.Leftover{Code: CodeUsers, Cause: cause, Detail: detail, Blocks: blocks})
		}
	}
	return list
}
