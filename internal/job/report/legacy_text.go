package report

import "github.com/bucketbrigade/brigade/internal/job/leftbehind"

// legacyConcernTexts is concernTexts as of release 0.7.0. It must not change; see legacy.go.
var legacyConcernTexts = map[string]phrase{
	"doubt":       {"The copy is not proven.", "复制结果尚未得到证明。"},
	"obstacle":    {"An obstacle keeps the migration from finishing.", "存在障碍，迁移无法完成。"},
	"canceled":    {"The job was canceled.", "任务已取消。"},
	"paused":      {"The job is paused.", "任务已暂停。"},
	"differences": {"A comparison found differences.", "比较时发现了差异。"},
	"failed":      {"The last pass failed.", "最后一轮失败。"},
	"unfinished":  {"A full comparison has yet to finish.", "全量比较尚未完成。"},
	"outdated": {
		"The job or its stores changed after the last comparison began. Run another pass.",
		"最近一次比较开始后，任务或其存储有过改动。请再运行一轮。",
	},
	"no_events": {"Changes at the source would go unnoticed.", "源端的变更无法被察觉。"},
	"gap":       {"Changes at the source may have been missed.", "可能遗漏了源端的变更。"},
	"stuck":     {"Some changes keep failing, or await approval.", "部分变更持续失败或等待批准。"},
	"pending":   {"Some changes have not been copied yet.", "部分变更尚未复制。"},
	"conflicts": {
		"Some objects differ, and were kept because they may have been written since the cutover. Review them.",
		"部分对象与源端不同，因可能在割接后写入而被保留。请逐一核对。",
	},
	"kept_by_option": {
		"Some objects differ, and the job's options do not allow overwriting them.",
		"部分对象与源端不同，而任务的选项不允许覆盖。",
	},
	"kept_by_patterns": {
		"Some objects were not deleted, because the patterns have more than one possible meaning.",
		"部分对象未被删除，因为模式有不止一种可能的含义。",
	},
	"unmoved":      {"Some of the selected objects were not moved.", "部分选中的对象未被移动。"},
	"not_compared": {"Objects that were already at the destination were not compared.", "目标端已有的对象未经比较。"},

	"failed_objects": {"$1 {object|objects} could not be copied.", "$1 个对象复制失败。"},
	"check_failed":   {"The final check found differences, or did not finish.", "最终核对发现了差异，或未能完成。"},
	"buckets_incomplete": {
		"$1 {bucket|buckets} failed or did not finish.", "$1 个存储桶失败或未完成。",
	},
	"buckets_unrecorded": {
		"This report is incomplete: records are missing for $1 {bucket|buckets}.", "本报告不完整：$1 个存储桶缺少记录。",
	},
	"unrecorded": {"This report is incomplete: $1 {record is|records are} missing.", "本报告不完整：缺少 $1 条记录。"},
	"given_up": {
		"This report is incomplete: $1 {range of objects was|ranges of objects were} abandoned.",
		"本报告不完整：$1 个对象范围被放弃。",
	},

	"not_switched": {
		"Nobody has confirmed yet that applications use the destination.", "尚未确认应用已切换到目标端。",
	},
	"late_copies": {
		"$1 {object|objects} still had to be copied after the cutover. Make sure that nothing writes to the source.",
		"割接之后仍复制了 $1 个对象。请确认已没有程序写入源端。",
	},
	"left_out": {"$1 {object was|objects were} left out by a filter or another rule.", "$1 个对象因过滤条件或其他规则未被复制。"},
	"selection": {
		"The job selects only part of the source. The rest is not covered.", "任务只选择了源端的一部分，其余部分不在本报告范围内。",
	},
	"point_in_time": {
		"The job copies an earlier state of the source. Later changes are not covered.",
		"任务复制的是源端较早时刻的状态，之后的变更不在本报告范围内。",
	},
	"no_objects": {"The last pass found no objects at the source.", "最后一轮在源端没有找到任何对象。"},
	"empty_dirs": {"Empty directories were not copied.", "空目录未被复制。"},
	"unproven": {
		"The content of $1 {object|objects} is not proven. Once writes have stopped, compare checksums on the job's " +
			"Verify tab in the web UI. The signed report of that check is then the proof; this report does not include it.",
		"$1 个对象的内容尚未得到证明。请在写入停止后，到 Web 界面中该任务的“校验”页比较校验和，并以该次核对的签名报告为证；本报告不会包含其结果。",
	},
	"unproven_local": {
		"The content of $1 {object|objects} is not proven. Compare both sides with brigade check. " +
			"The signed report of that check is then the proof; this report does not include it.",
		"$1 个对象的内容尚未得到证明。请用 brigade check 比较两端，并以该次核对的签名报告为证；本报告不会包含其结果。",
	},
	"etag_mismatches": {
		"$1 {object does|objects do} not match the source's own checksum (multipart ETag), and may be damaged there.",
		"$1 个对象与源端自身的校验和（分片 ETag）不符，可能在源端已损坏。",
	},
	"denied_read": {
		"Weaker checks for $1 {object|objects}: reading was denied at the destination.", "目标端拒绝读取，$1 个对象的检查较弱。",
	},
	"denied_list": {
		"Weaker checks for $1 {object|objects}: listing was denied at the destination.", "目标端拒绝列举，$1 个对象的检查较弱。",
	},
	"lossy": {
		"$1 {object lacks|objects lack} some metadata. The command $2 lists it.",
		"$1 个对象缺少部分元数据，可用 $2 命令列出。",
	},
	"extra": {
		"$1 {object exists|objects exist} only at the destination: new there, or deleted at the source.",
		"$1 个对象仅存在于目标端：或为新写入，或已在源端删除。",
	},

	leftbehind.RiskOwnPolicy: {
		"$1 destination {bucket has|buckets have} a public policy that is not known to match the source's. " +
			"Anyone may be able to read objects that are private at the source.",
		"$1 个目标存储桶有公开策略，且未确认与源端一致。任何人都可能读取源端的私有对象。",
	},
	leftbehind.RiskRetainedPublic: {
		"$1 public destination {bucket holds|buckets hold} objects or versions that the source no longer has. Anyone may be able to read them.",
		"$1 个公开的目标存储桶中有源端已不存在的对象或版本，任何人都可能读取。",
	},
	leftbehind.RiskOwnExpiry: {
		"$1 destination {bucket has|buckets have} expiry rules that are not known to match the source's. They may delete the copies.",
		"$1 个目标存储桶有过期规则，且未确认与源端一致，可能删除副本。",
	},
	leftbehind.RiskOwnRetention: {
		"$1 destination {bucket locks|buckets lock} new objects longer or more strictly than the source does. " +
			"Copies may be impossible to delete until their locks end.",
		"$1 个目标存储桶对新对象的锁定比源端更久或更严格。锁定到期前，副本可能无法删除。",
	},
	leftbehind.RiskPolicyWithheld: {
		"The public policy of $1 {bucket|buckets} was not installed, because it would publish data that the source no longer has. " +
			"Public reads may fail at the destination.",
		"$1 个存储桶的公开策略未写入，因为它会公开源端已不存在的数据。目标端的公开读取可能失败。",
	},
	leftbehind.RiskRetainedVersions: {
		"$1 destination {bucket keeps|buckets keep} versions that the source no longer has.", "$1 个目标存储桶保留着源端已不存在的版本。",
	},
	leftbehind.RiskVanished: {
		"$1 {bucket no longer exists|buckets no longer exist} at the source. Brigade has not deleted the copied data.",
		"$1 个存储桶在源端已不存在。Brigade 未删除已复制的数据。",
	},
}
