package ossimport

import "github.com/bucketbrigade/brigade/conf"

// Tool is what messages call it.
const Tool = "ossimport"

const (
	location  = "source.url"
	target    = "destination.url"
	ownSplits = "Brigade splits listings by itself, over all nodes"
	ownParts  = "Brigade sends as many parts at once as the connection takes"
)

// Keys are those of job.cfg and local_job.cfg.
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
		{Name: "isServerSideEncryption"},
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
		{Name: "destMountTarget", Why: "Brigade mounts nothing"},
		{Name: "destNeedMount"},
	}
}

const noTunnel = "Brigade does not speak the protocol of the express channel"

// MachineKeys are those of sys.properties.
func MachineKeys() []conf.OldKey {
	const noLogin = "nodes need no login on each other; brigade deploy alone logs in with it"
	return []conf.OldKey{
		{Name: "workingDir", Usual: ".", Why: "nodes keep their state in their own directory, --data"},
		{Name: "workerUserName", Also: []string{"workerUser", "slaveUserName"}, Why: noLogin},
		{Name: "workerPassword", Also: []string{"slavePassword"}, Why: noLogin},
		{Name: "privateKeyFile", Why: noLogin},
		{Name: "sshPort", Usual: "22", Why: noLogin},
		{Name: "workerTaskThreadNum", Also: []string{"slaveTaskThreadNum"}, To: "concurrency"},
		{Name: "workerMaxThroughput(KB/s)", Also: []string{"workerMaxThroughput", "slaveMaxThroughput(KB/s)", "slaveMaxThroughput"}, To: "limits.bandwidth"},
		{Name: "dispatcherThreadNum", Usual: "1", Why: "Brigade hands out tasks as fast as they are done"},
		{Name: "workerAbortWhenUncatchedException", Also: []string{"slaveAbortWhenUncatchedException"}, Usual: "false",
			Why: "a job goes on, and pauses once max_failures objects have failed; on_error: stop pauses it at the first that no retry can help"},
		{Name: "workerRecordMd5", To: "preserve.md5"},
		{Name: "javaHeapMaxSize", Usual: "1024m", Why: "there is no Java; --memory bounds the buffers"},
	}
}
