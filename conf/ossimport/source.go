package ossimport

import (
	"fmt"
	"path"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
)

// from lists the keys that make up the source URL, for use in messages.
var from = []string{"srcType", "srcDomain", "srcBucket", "srcPrefix"}

// source converts the source location and its credentials.
func source(r *conf.ForeignReader) {
	r.Need("srcType", "local, oss, qiniu, bos, ks3, s3, youpai, http, cos, azure")
	kind := r.Word("srcType", "", "local", "oss", "qiniu", "bos", "baidu", "ks3", "s3", "youpai", "http", "cos", "azure")
	switch kind {
	case "":
		return
	case "local":
		r.Idle("srcType=local", "srcBucket", "httpListFilePath")
		dir := folder(r, "srcPrefix")
		if r.Bool("isAllowSymbolicLink", false) {
			r.Note("isAllowSymbolicLink", "symbolic links to directories are followed too")
			r.Give("source.url", conf.StoreURL("file", "", dir, "links", "follow"), "", "srcPrefix", "isAllowSymbolicLink")
			return
		}
		r.Give("source.url", dir, "", "srcPrefix")
		return
	case "http":
		r.Idle("srcType=http", "srcBucket", "srcPrefix")
		r.Give("source.url", listOf(r), "", "httpListFilePath", "httpPrefixColumn", "relativePathColumn")
		r.AcceptDeadLinks("httpListFilePath")
		return
	}
	r.Idle("srcType="+kind, "httpListFilePath")
	prefix := strings.TrimLeft(r.Text("srcPrefix"), "/")
	if prefix != "" && !strings.HasSuffix(prefix, "/") {
		r.Fail("srcPrefix", "srcPrefix must end with /", prefix+"/, or an empty value for the whole bucket")
	}
	r.Give("source.url", bucketOf(r, kind, prefix), "", from...)
	r.GiveSecret("source.access_key", "srcAccessKey")
	r.GiveSecret("source.secret_key", "srcSecretKey")
}

// bucketOf returns the URL of a source in an object store.
func bucketOf(r *conf.ForeignReader, kind, prefix string) string {
	bucket := r.Bucket("srcBucket")
	domain := strings.TrimRight(r.Text("srcDomain"), "/")
	switch kind {
	case "qiniu":
		meta := r.Word("getObjectMetaMode", "stat", "stat", "head")
		if meta == "stat" {
			meta = "" // omit the option, because stat is also Brigade's default
		}
		return conf.StoreURL("kodo", bucket, prefix, "domain", domain, "meta", meta)
	case "youpai":
		cdn := ""
		if r.Bool("isDownloadFromCdn", false) {
			cdn = strings.TrimRight(r.Need("cdnDomain", "the domain to download files from"), "/")
		}
		return conf.StoreURL("uss", bucket, prefix, "endpoint", domain, "domain", cdn)
	case "cos":
		return conf.StoreURL("cos", cosBucket(r, bucket), prefix, conf.COSOptions(domain)...)
	case "azure":
		return conf.StoreURL("azblob", bucket, prefix, "account", r.Need("srcAccessKey", "the storage account name"), "endpoint", domain)
	}
	r.Need("srcDomain", "the endpoint of the bucket's region")
	switch kind {
	case "oss":
		return conf.StoreURL("oss", bucket, prefix, conf.OSSOptions(domain, true)...)
	case "baidu":
		kind = "bos"
	case "ks3":
		// KS3 endpoints have moved to a new domain. See https://docs.ksyun.com/documents/2286
		// (2019) and https://docs.ksyun.com/documents/6762.
		if strings.HasPrefix(conf.HostOf(domain), "ks3-") {
			domain = strings.Replace(domain, ".ksyun.com", ".ksyuncs.com", 1)
		}
	}
	return conf.StoreURL(kind, bucket, prefix, "endpoint", domain)
}

// cosBucket returns the full name of a COS bucket, which ends with the account's app ID.
func cosBucket(r *conf.ForeignReader, bucket string) string {
	id := r.Count("appId", 0)
	end := "-" + strconv.FormatInt(id, 10)
	if id == 0 || strings.HasSuffix(bucket, end) {
		return bucket
	}
	return bucket + end
}

// folder returns the value of a key that holds a local directory, with "/" as the separator on
// every platform.
func folder(r *conf.ForeignReader, key string) string {
	dir := strings.ReplaceAll(r.Need(key, "an absolute directory path that ends with /"), `\`, "/")
	drive := len(dir) > 2 && dir[1] == ':' && dir[2] == '/'
	switch {
	case dir == "":
	case !drive && !strings.HasPrefix(dir, "/"):
		r.Fail(key, fmt.Sprintf("%q is not an absolute path", dir), "a directory such as /data/photos/ or c:/photos/")
	case !strings.HasSuffix(dir, "/"):
		r.Fail(key, key+" must end with /", dir+"/")
	case filepath.VolumeName(dir) != "": // on Windows, //host/share must keep both slashes
		return strings.TrimSuffix(filepath.ToSlash(filepath.Clean(dir)), "/") + "/"
	default:
		return path.Clean(dir) + strings.Repeat("/", min(1, len(path.Clean(dir))-1))
	}
	return ""
}

// listOf returns the source URL for a URL list in ossimport's column format.
func listOf(r *conf.ForeignReader) string {
	file := strings.ReplaceAll(r.Need("httpListFilePath", "the path of the URL list"), `\`, "/")
	prefix, relative := r.Count("httpPrefixColumn", 1), r.Count("relativePathColumn", 2)
	if prefix == 0 || relative == 0 {
		r.Fail("httpPrefixColumn", "column numbers start at 1", "")
	}
	return fmt.Sprintf("urllist:%s?columns=%d,%d", file, prefix, relative)
}
