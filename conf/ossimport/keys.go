package ossimport

import "github.com/bucketbrigade/brigade/conf"

// Tool is the tool's name in messages.
const Tool = "ossimport"

const (
	location  = "source.url"
	target    = "destination.url"
	ownSplits = "Brigade automatically splits listings across all nodes"
	ownParts  = "Brigade tunes the number of concurrent part uploads automatically"
)

// Keys returns the keys of job.cfg and local_job.cfg.
func Keys() []conf.OldKey {
	return []conf.OldKey{
		{Name: "jobName", To: "id"},
		{Name: "jobType", To: "type"},
		{Name: "isIncremental"},
		{Name: "incrementalModeInterval"},
		{Name: "importSince", To: "filter.since"},
		{Name: "lastModify", To: "verify_until"},
		{Name: "srcType", To: location},
		{Name: "srcAccessKey", To: "source.access_key"},
		{Name: "srcSecretKey", To: "source.secret_key"},
		{Name: "srcDomain", To: location},
		{Name: "srcBucket", To: location},
		{Name: "srcPrefix", To: location},
		{Name: "destAccessKey", To: "destination.access_key"},
		{Name: "destSecretKey", To: "destination.secret_key"},
		{Name: "destDomain", Also: []string{"targetDomain"}, To: target},
		{Name: "destBucket", To: target},
		{Name: "destPrefix", To: target},
		{Name: "appId", To: location},
		{Name: "isDownloadFromCdn", To: location},
		{Name: "cdnDomain", To: location},
		{Name: "httpListFilePath", To: location},
		{Name: "httpPrefixColumn", To: location},
		{Name: "relativePathColumn", To: location},
		{Name: "taskObjectCountLimit", To: "task.objects"},
		{Name: "taskObjectSizeLimit", To: "task.bytes"},
		{Name: "isSkipExistFile", To: "compare"},
		{Name: "scanThreadCount", Usual: "1", Why: ownSplits},
		{Name: "maxMultiThreadScanDepth", Usual: "1", Why: ownSplits},
		{Name: "uploadThreadNumPerLargeFile", Usual: "3", Why: ownParts},
		{Name: "multipartUploadThreshold", To: "multipart.threshold"},
		{Name: "multipartUploadPartSize", To: "multipart.part_size"},
		{Name: "isServerSideEncryption", To: target},
		{Name: "isAllowSymbolicLink", To: location},
		{Name: "getObjectMetaMode", To: location},
		{Name: "isAuditAfterImport", To: "verify"},
		{Name: "auditMode", To: "verify"},
		{Name: "isUseExpressTunnel"},
		{Name: "expressTunnelProxyHost", Why: noTunnel},
		{Name: "expressTunnelProxyType", Usual: "default", Why: noTunnel},
		{Name: "expressTunnelProxyUser", Why: noTunnel},
		{Name: "expressTunnelProxyDest", Why: noTunnel},
		{Name: "expressTunnelAuthToken", Why: noTunnel},
		{Name: "destType", To: target},
		{Name: "destMountDir", To: target},
		{Name: "destMountTarget", Why: "Brigade does not mount file systems"},
		{Name: "destNeedMount"},
	}
}

const (
	noTunnel = "Brigade does not support the express tunnel protocol"
	noLogin  = "nodes do not log in to each other; only brigade deploy uses this key"
)

// MachineKeys returns the keys of sys.properties.
func MachineKeys() []conf.OldKey {
	return []conf.OldKey{
		{Name: "workingDir", Usual: ".", Why: "each node keeps its state in its data directory (brigade node start --data)"},
		{Name: "workerUserName", Also: []string{"workerUser", "slaveUserName"}, Why: noLogin},
		{Name: "workerPassword", Also: []string{"slavePassword"}, Why: noLogin},
		{Name: "privateKeyFile", Why: noLogin},
		{Name: "sshPort", Usual: "22", Why: noLogin},
		{Name: "workerTaskThreadNum", Also: []string{"slaveTaskThreadNum"}, To: "concurrency"},
		{Name: "workerMaxThroughput(KB/s)", Also: []string{"workerMaxThroughput", "slaveMaxThroughput(KB/s)", "slaveMaxThroughput"}, To: "limits.bandwidth"},
		{Name: "dispatcherThreadNum", Usual: "1", Why: "Brigade assigns new tasks as soon as earlier ones finish"},
		{Name: "workerAbortWhenUncatchedException", Also: []string{"slaveAbortWhenUncatchedException"}, To: "on_error"},
		{Name: "workerRecordMd5", To: "preserve.md5_hex"},
		{Name: "javaHeapMaxSize", Usual: "1024m", Why: "Brigade does not use Java; use brigade import --memory to limit buffer memory"},
	}
}
