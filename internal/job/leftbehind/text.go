package leftbehind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
)

// The codes of client.Leftover. A bucket setting has the code "bucket." and its name, and any other
// kind of lost metadata has "object." and its kind. Scripts rely on the codes.
const (
	CodeVersions   = "object.versions"
	CodeTags       = "object.tags"
	CodeEncryption = "object.encryption"
	CodeRedirects  = "object.redirects"
	CodeRetention  = "object.retention"
	CodeLegalHold  = "object.legal_hold"

	// The following codes have the cause CauseRetained.
	CodeExtra    = "object.extra"
	CodeSurplus  = "object.surplus"
	CodeVanished = "bucket.vanished"

	codeRules        = "bucket.rules"
	codeStricterLock = "object.lock"
	codeMarkers      = "object.markers"
	codeUploadTime   = "object.upload_time"
	codeVersionID    = "object.version_id"

	CodeNotifications = "bucket.notifications"
	CodeReplication   = "bucket.replication"
	CodePublicACL     = "bucket.public_acl"
	codeCustomerKeys  = "bucket.customer_keys"

	CodeUsers  = "server.users"
	CodeQuotas = "server.quotas"
	CodeTiers  = "server.tiers"

	codeBucketNames = "server.bucket_names"
)

// The causes of client.Leftover. Scripts rely on them.
const (
	CauseNotRequested    = "not_requested"
	CauseNotStored       = "not_stored"        // requested, but some objects arrived without it
	CauseFixedInVersions = "fixed_in_versions" // only the first write of a version can set it
	CauseUnsupported     = "unsupported"       // the destination cannot hold it at all
	CauseManual          = "manual"            // Brigade never copies it
	CauseUnknown         = "unknown"           // not checked: it may or may not stay behind
	CauseBucketExisted   = "bucket_existed"    // Brigade did not create the bucket
	CausePending         = "pending"           // it is installed after the last pass
	CauseAdapted         = "adapted"           // it was installed with a change
	CauseDiffers         = "differs"           // the buckets have different values
	CauseStricter        = "stricter"          // a copy has a stricter lock than its source
	CauseFailed          = "failed"            // any other reason, which the detail gives
	CauseOnlyDestination = "only_destination"  // the destination has a rule that the source lacks
	CauseRetained        = "retained"          // the destination holds data that the source no longer has
	CauseLeftInForce     = "left_in_force"     // the job wrote a rule, and no longer keeps it up to date
	CauseStopsWrites     = "stops_writes"      // the source's policy has been changed to take write access away
	CauseNoAccess        = "no_access"         // applications cannot use the destination yet
	CauseDeniesWrites    = "denies_writes"     // the installed policy denies someone all writes

	// The following causes withhold a rule that would do more than it does at the source.
	CauseNeedsTags       = "needs_tags"
	CauseNeedsLocks      = "needs_locks"
	CauseNeedsVersioning = "needs_versioning"
	CauseCoversBackups   = "covers_backups"
	CauseCoversRetained  = "covers_retained"
	CauseServersDiffer   = "servers_differ"
	CauseOtherPrefix     = "other_prefix"
)

// text is a phrase in English and Chinese.
type text struct{ en, zh string }

func (t text) in(lang string) string {
	if lang == "zh" {
		return t.zh
	}
	return t.en
}

// properties holds the name of each code, and the job key that requests it, if there is one.
var properties = map[string]struct {
	name text
	key  string
}{
	CodeVersions:                    {text{"older versions", "历史版本"}, "versions=all"},
	CodeTags:                        {text{"object tags", "对象标签"}, "preserve.tags=true"},
	CodeEncryption:                  {text{"encryption of objects", "对象的加密"}, "preserve.encryption=true, preserve.refresh=true"},
	CodeRedirects:                   {text{"website redirects", "网站重定向"}, "preserve.redirects=true, preserve.refresh=true"},
	CodeRetention:                   {text{"retention periods", "保留期限"}, "versions=all, preserve.object_lock=true"},
	CodeLegalHold:                   {text{"legal holds", "依法保留"}, "versions=all, preserve.object_lock=true"},
	"object.hard_link":              {text{"hard links", "硬链接"}, "preserve.hard_links=true"},
	"object.xattrs":                 {text{"extended attributes", "扩展属性"}, "preserve.xattrs=true"},
	"object.hard_link_not_restored": {name: text{"links to other names", "与其他名称的链接"}},
	"object.xattr":                  {name: text{"single extended attributes", "个别扩展属性"}},
	codeStricterLock:                {name: text{"object locks", "对象锁"}},
	codeMarkers:                     {name: text{"redundant delete markers and folder versions", "多余的删除标记和目录标记的版本"}},
	"object.header":                 {name: text{"HTTP metadata, such as Content-Type", "HTTP 元数据（如 Content-Type）"}},
	"object.unreadable_header":      {name: text{"headers that a server hides, if any", "被服务器隐藏的头部（如有）"}},
	"object.metadata":               {name: text{"user metadata", "用户元数据"}},
	"object.mtime":                  {name: text{"modification times", "修改时间"}},
	"object.checksum":               {name: text{"stored SHA256 and SHA1 checksums", "已存储的 SHA256 和 SHA1 校验和"}},
	"object.etag":                   {name: text{"ETags", "ETag"}},
	codeUploadTime:                  {name: text{"Last-Modified times", "Last-Modified 时间"}},
	codeVersionID:                   {name: text{"version IDs", "版本 ID"}},
	"object.storage_class":          {name: text{"storage classes", "存储类型"}},
	"object.access":                 {name: text{"object ACLs", "对象 ACL"}},
	"object.owner":                  {name: text{"owners", "属主"}},
	"object.permissions":            {name: text{"permissions", "权限"}},
	"object.directory_times":        {name: text{"times of directories", "目录的时间"}},
	"object.directory_xattrs":       {name: text{"extended attributes of directories", "目录的扩展属性"}},
	"object.directory_attributes":   {name: text{"attributes of directories", "目录的属性"}},
	"object.marker_content":         {name: text{"content of directory markers", "目录标记的内容"}},
	"object.links_and_directories":  {name: text{"links and directories", "链接和目录"}},
	"object.more":                   {name: text{"other metadata", "其他元数据"}},

	CodeExtra:    {name: text{"leftover copies", "残留的副本"}},
	CodeSurplus:  {name: text{"leftover versions", "残留的版本"}},
	CodeVanished: {name: text{"all data of a vanished bucket", "已消失存储桶的全部数据"}},

	codeRules: {name: text{"the policy and rules of a bucket that the job no longer copies", "任务不再复制的存储桶的策略和规则"}},

	"bucket.versioning":  {name: text{"versioning", "版本控制"}},
	"bucket.object_lock": {name: text{"Object Lock", "对象锁定"}},
	"bucket.encryption":  {name: text{"default encryption", "默认加密"}},
	"bucket.cors":        {name: text{"CORS rules", "CORS 规则"}},
	"bucket.tags":        {name: text{"bucket tags", "存储桶标签"}},
	"bucket.lifecycle":   {name: text{"lifecycle rules", "生命周期规则"}},
	"bucket.retention":   {name: text{"default retention", "默认保留期限"}},
	"bucket.policy":      {name: text{"bucket policy", "存储桶策略"}},
	"bucket.website":     {name: text{"website configuration", "静态网站配置"}},
	CodeNotifications:    {name: text{"notification rules", "事件通知规则"}},
	CodePublicACL:        {name: text{"public access by ACL", "通过 ACL 的公开访问"}},
	codeCustomerKeys:     {name: text{"use of SSE-C (blocked at the destination)", "是否使用 SSE-C（目标端已禁用）"}},
	CodeReplication:      {name: text{"replication rules", "复制规则"}},

	CodeUsers:  {name: text{"users, access keys and their policies", "用户、访问密钥及其策略"}},
	CodeQuotas: {name: text{"quotas", "配额"}},
	CodeTiers:  {name: text{"storage tiers", "存储分层"}},

	codeBucketNames: {name: text{"access for other keys", "其他密钥的访问权限"}},
}

var setByHand = text{"set it at the destination yourself", "请在目标端手动设置"}

// causes holds the reason and the remedy for each cause. KEY stands for the job key of the code.
var causes = map[string]struct{ reason, remedy text }{
	CauseNotRequested: {text{fsm.ReasonNotRequested, "任务未要求复制"}, text{"run the job with KEY", "请使用 KEY 运行任务"}},
	CauseNotStored: {
		text{"not preserved in the copies", "副本中未能保留"},
		text{"check whether you need it", "请确认是否需要该项"},
	},
	CauseRetained: {
		text{"not at the source, but kept at the destination", "源端没有，但仍保留在目标端"},
		text{"it can stay; Brigade never deletes a version or a bucket", "可以保留；Brigade 从不删除版本或存储桶"},
	},
	CauseFixedInVersions: {
		text{"missing in copied versions, which cannot be changed later", "所复制的版本中没有，且版本写入后无法修改"},
		text{
			"use KEY from the first pass; if versions have been copied already, copy them to a new bucket",
			"请从第一轮起使用 KEY；如已复制过版本，请重新复制到新的存储桶",
		},
	},
	CauseUnsupported: {
		text{"not supported by the destination", "目标端不支持"},
		text{"do without, keep the source, or choose another destination", "请放弃该项、保留源端，或改用其他目标端"},
	},
	CauseManual: {
		text{"never copied by Brigade", "Brigade 从不复制"},
		text{"set up the ones that you need at the destination", "请按需在目标端手动配置"},
	},
	CauseUnknown: {
		text{"not checked", "未检查"},
		text{"if you rely on it, compare both sides yourself", "如有依赖，请手动比较两端"},
	},
	CauseBucketExisted: {
		text{"the bucket already existed", "存储桶此前已存在"},
		text{
			"install what it lacks with --set buckets.existing=configure, or set it at the destination yourself",
			"请使用 --set buckets.existing=configure 写入缺少的设置，或在目标端手动设置",
		},
	},
	CauseStopsWrites: {
		text{"it was changed during the migration, and would stop writes at the destination too", "在迁移期间被修改，也会阻止对目标端的写入"},
		text{
			"install the earlier policy with --set buckets.changed_rules=revert, or the present one with --set buckets.changed_rules=copy",
			"请使用 --set buckets.changed_rules=revert 写入修改前的策略，或使用 --set buckets.changed_rules=copy 写入现有策略",
		},
	},
	CauseDeniesWrites: {
		text{"it denies writes, at the destination too", "它拒绝写入，在目标端也是如此"},
		text{"if that was only meant to stop the source's writers, remove the statement there", "如果只是为了停止源端的写入，请在目标端删除该语句"},
	},
	CausePending: {
		text{"waits for the last pass", "等待最后一轮"},
		text{"the last pass, or the final comparison of a cutover, installs it", "将由最后一轮或割接的最终比较写入"},
	},
	CauseNoAccess: {
		text{"on Garage, only Brigade's key sees the buckets that it creates", "在 Garage 上，只有 Brigade 的密钥能看到它创建的存储桶"},
		text{
			"name each bucket with `garage bucket alias`, and grant access with `garage bucket allow`",
			"请用 `garage bucket alias` 为每个存储桶命名，并用 `garage bucket allow` 授权",
		},
	},
	CauseAdapted: {text{"copied with a change", "复制时有所调整"}, text{"check that the change suits you", "请确认该调整符合需要"}},
	CauseDiffers: {text{"differs from the source's", "与源端不同"}, setByHand},
	CauseStricter: {
		text{"stricter in the copies than at the source", "副本上的比源端更严格"},
		text{"Brigade never weakens a lock; release it at the destination, if it allows that", "Brigade 从不放宽锁定；如目标端允许，请手动解除"},
	},
	CauseFailed: {
		text{"not copied", "未复制"},
		text{"remove the cause and run the job again, or set it yourself", "请排除原因后重新运行任务，或手动设置"},
	},
	CauseOnlyDestination: {
		text{"the destination has its own, which applies to the copies", "目标端有自己的规则，将作用于副本"},
		text{"remove it there before copying, unless you want it", "如非所需，请在复制前从目标端移除"},
	},
	CauseLeftInForce: {
		text{"written by an earlier pass, and may still publish or expire the copies", "由之前的一轮写入，仍可能公开副本或使其过期"},
		text{"review them at the destination", "请在目标端核查"},
	},
	CauseNeedsTags: {
		text{"it depends on object tags, which may be missing or out of date", "依赖对象标签，而标签可能缺失或已过时"},
		text{
			"once the destination accepts all tags, run a whole pass with preserve.tags=true and preserve.refresh=true",
			"目标端能接受所有标签后，请使用 preserve.tags=true 和 preserve.refresh=true 完整运行一轮",
		},
	},
	CauseNeedsLocks: {
		text{"it could expire versions that are locked at the source", "可能使源端已锁定的版本过期"},
		text{"run the job with versions=all and preserve.object_lock=true", "请使用 versions=all 和 preserve.object_lock=true 运行任务"},
	},
	CauseNeedsVersioning: {
		text{"it would delete objects for good that the source keeps as versions", "会永久删除源端以版本形式保留的对象"},
		text{"run the job with versioning in buckets.settings", "请使用包含 versioning 的 buckets.settings 运行任务"},
	},
	CauseCoversBackups: {
		text{"it would give access to the backup or trash directory", "会开放对备份或回收站目录的访问"},
		text{"delete that directory and remove it from the job, or set a policy that excludes it", "请删除该目录并从任务中去掉，或手动设置排除该目录的策略"},
	},
	CauseCoversRetained: {
		text{"it would publish objects or versions that the source no longer has", "会公开源端已不存在的对象或版本"},
		text{
			"if anyone may read them, repeat the last pass with --set buckets.retained=publish",
			"如果允许任何人读取它们，请使用 --set buckets.retained=publish 重新运行最后一轮",
		},
	},
	CauseServersDiffer: {
		text{
			"servers differ on whether its negated tag condition covers objects without that tag",
			"它的标签否定条件是否适用于没有该标签的对象，因服务器而异",
		},
		text{"set the policy yourself, and test who can read such objects", "请手动设置策略，并测试谁能读取这类对象"},
	},
	CauseOtherPrefix: {
		text{"the job copies to another prefix, so the rules would match other objects", "任务复制到另一个前缀，规则会匹配到其他对象"},
		setByHand,
	},
}

// remedies replaces the remedy of a cause for one code.
var remedies = map[[2]string]text{
	{CodePublicACL, CauseManual}: {
		"anonymous requests fail at the destination until you give it a public policy or ACL", "为目标端设置公开策略或 ACL 之前，匿名请求会失败",
	},
	{"bucket.versioning", CauseOnlyDestination}: { // Versioning cannot be removed, and every B2 bucket has it.
		"replaced and deleted copies stay there as older versions, unless a lifecycle rule expires them",
		"被替换或删除的副本会作为旧版本保留，除非生命周期规则使其过期",
	},
	{"bucket.object_lock", CauseOnlyDestination}: {
		"it cannot be turned off; use another bucket unless you want it", "该设置无法关闭；如非所需，请改用其他存储桶",
	},
	{CodeExtra, CauseRetained}: {
		"unless you need them, let a pass delete them; a job with delete.mode=apply does so if nothing fails, and if the limits allow it or you approve",
		"如不需要，可让任务删除它们；delete.mode=apply 的任务在一轮没有失败、且未超过上限或得到批准时就会删除",
	},
}

// listings holds the text that follows the remedy of a cause if the entry has a Report, for which
// REPORT is the placeholder.
var listings = map[string]struct {
	text
	flag string // of ctl report, whose command line follows the text
}{
	CauseNotStored: {text{"; to list the objects and the reasons: ", "；列出这些对象及原因："}, "--lost"},
	CauseRetained:  {text{"; the records mark such data as extra, deleted or surplus: ", "；记录中标为 extra、deleted 或 surplus："}, "--json"},
}

// Translate returns a copy of list with What, Reason and Remedy in the language "en" or "zh". A code
// or cause from a later release keeps its text.
func Translate(list []client.Leftover, lang string) []client.Leftover {
	list = slices.Clone(list)
	for i := range list {
		e := &list[i]
		scope, name, _ := strings.Cut(e.Code, ".")
		property, known := properties[e.Code]
		switch {
		case known:
			e.What = property.name.in(lang)
		case e.What == "":
			e.What = strings.ReplaceAll(name, "_", " ")
		}
		if scope == "bucket" {
			property.key = text{name + " in buckets.settings", "包含 " + name + " 的 buckets.settings"}.in(lang)
		}
		if cause, ok := causes[e.Cause]; ok {
			if own, ok := usersCauses[e.Cause]; ok && e.Code == CodeUsers {
				cause = own
			}
			cause.remedy = cmp.Or(remedies[[2]string{e.Code, e.Cause}], cause.remedy)
			e.Reason, e.Remedy = cause.reason.in(lang), strings.Replace(cause.remedy.in(lang), "KEY", property.key, 1)
			if listing, ok := listings[e.Cause]; ok && e.Report != "" {
				e.Remedy += listing.in(lang) + cmdline.AddFlags(e.Report, listing.flag)
			}
		}
	}
	return list
}

// Reason returns the text that the state stores as the reason of a setting that was not copied.
func Reason(cause string) string { return causes[cause].reason.en }

// ReasonNotImplemented starts the stored reason of a setting that the destination has rejected with status 501.
const ReasonNotImplemented = "the destination does not implement it"
