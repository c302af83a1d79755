package osstransfer

import "github.com/bucketbrigade/brigade/conf"

// Tool is the tool's name in messages.
const Tool = "osstransfer"

// Keys returns the keys of job.cfg and its predecessor, config-master.
func Keys() []conf.OldKey {
	const (
		location = "source.url"
		target   = "destination.url"
		resumes  = "jobs always resume where they stopped"
		machines = "nodes join the cluster with brigade node start --join"
		reports  = "brigade ctl export --format osstransfer writes this list, under its default name"
	)
	return []conf.OldKey{
		{Name: "job-ID", To: "id"},
		{Name: "job-type", To: "type"},
		{Name: "src-filetype", To: location},
		{Name: "src-accesskey", To: "source.access_key"},
		{Name: "src-secretkey", To: "source.secret_key"},
		{Name: "src-endpoint", To: location},
		{Name: "src-bucketName", To: location},
		{Name: "src-prefix", Also: []string{"src-key"}, To: location},
		{Name: "src-absolutepath", To: location},
		{Name: "src-file-list", To: "filter.keys_from"},
		{Name: "des-accesskey", To: "destination.access_key"},
		{Name: "des-secretkey", To: "destination.secret_key"},
		{Name: "des-endpoint", To: target},
		{Name: "des-bucketName", To: target},
		{Name: "des-prefix", Also: []string{"des-key"}, To: target},
		{Name: "sync-enable-increment"},
		{Name: "sync-increment-interval"},
		{Name: "sync-since", Also: []string{"sync-lastmodify"}, To: "filter.since"},
		{Name: "check-time", To: "verify"},
		{Name: "check-mode", To: "verify, record_md5"},
		{Name: "task-size", To: "task.bytes"},
		{Name: "task-filenumbers", To: "task.objects"},
		{Name: "round", Usual: "3", Why: "failed objects are retried automatically after 1, 5 and 15 minutes"},
		{Name: "transfer-error-output", Why: reports},
		{Name: "check-error-output", Why: reports},
		{Name: "check-md5-output", Why: reports},
		{Name: "transfer-is-continue", Usual: "True", Why: resumes},
		{Name: "check-is-continue", Usual: "True", Why: resumes},
		{Name: "master", Why: machines},
		{Name: "worker", Why: machines},
	}
}

// SettingKeys returns the keys of ts.cfg.
func SettingKeys() []conf.OldKey {
	return []conf.OldKey{
		{Name: "max-worker-num", To: "max-worker-num"},
		{Name: "max-master-num", To: "max-master-num"},
		{Name: "msg_from", To: "mail.from, mail.user, mail.password"},
		{Name: "msg_to", To: "mail.to"},
	}
}

// UnreadKeys returns the keys that identify config-worker, a file of osstransfer's first version
// that only sets a worker's port.
func UnreadKeys() []conf.OldKey { return []conf.OldKey{{Name: "is-continue"}} }
