package osstransfer

import (
	"net/url"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
)

// source converts the source location, its credentials and its key list.
func source(r *conf.ForeignReader) {
	switch kind := r.Word("src-filetype", "s3file", "s3file", "diskfile", "qiniufile", "aliyunfile", "tencentfile", "baidufile", "urlfile"); kind {
	case "diskfile":
		disk(r)
	case "urlfile":
		urls(r)
	default:
		cloud(r, kind)
	}
}

// disk converts a source directory, which must have the same path on every machine. As in
// osstransfer, symbolic links are followed.
func disk(r *conf.ForeignReader) {
	const allowed = "an absolute directory path, such as /data/photos/"
	dir := r.Need("src-absolutepath", allowed)
	if dir == "" {
		return
	}
	if !strings.HasPrefix(dir, "/") {
		r.Fail("src-absolutepath", "is not an absolute path", allowed)
	}
	dir = strings.TrimRight(dir, "/") + "/"
	r.Give("source.url", conf.StoreURL("file", "", dir, "links", "follow"), "", "src-absolutepath")
	r.Idle("src-filetype=diskfile", "src-prefix", "src-bucketName")
	list(r, dir)
}

func cloud(r *conf.ForeignReader, kind string) {
	r.Idle("src-filetype="+kind, "src-absolutepath")
	endpoint := strings.TrimRight(r.Need("src-endpoint", "the source endpoint"), "/")
	bucket, prefix := r.Bucket("src-bucketName"), folderIn(r, "src-prefix")
	if text := r.Text("src-prefix"); text != "" && !strings.HasSuffix(text, "/") {
		r.Note("src-prefix", "is treated as the directory "+prefix+", as in osstransfer; other keys with the same prefix are not copied")
	}
	scheme, options := "s3", []string{"endpoint", endpoint} // baidufile also uses the S3 API
	switch kind {
	case "qiniufile":
		if !strings.Contains(endpoint, "://") {
			endpoint = "http://" + endpoint // as osstransfer does
		}
		scheme, options = "kodo", []string{"domain", endpoint}
	case "aliyunfile":
		scheme, options = "oss", conf.OSSOptions(endpoint, false)
	case "tencentfile":
		scheme, options = "cos", conf.COSOptions(endpoint)
	}
	r.Give("source.url", conf.StoreURL(scheme, bucket, prefix, options...), "", "src-filetype", "src-endpoint", "src-bucketName", "src-prefix")
	r.GiveSecret("source.access_key", "src-accesskey")
	r.GiveSecret("source.secret_key", "src-secretkey")
	list(r, prefix)
}

// list converts the key list. Its lines include the source directory, so that prefix is stripped.
func list(r *conf.ForeignReader, folder string) {
	file := r.Text("src-file-list")
	if file == "" {
		return
	}
	why := ""
	if folder != "" {
		file += "?cut=" + url.QueryEscape(folder)
		why = "the list contains full keys, so Brigade strips the prefix " + folder
	}
	r.Give("filter.keys_from", file, why, "src-file-list")
}

// urls converts a URL list source. osstransfer strips the prefix by length alone, whereas Brigade
// requires each URL to start with it.
func urls(r *conf.ForeignReader) {
	file := r.Need("src-file-list", "the path of the URL list")
	cut := r.Need("src-prefix", "the common URL prefix to strip from destination keys, such as http://www.example.com/")
	if cut != "" && !strings.HasPrefix(cut, "http://") && !strings.HasPrefix(cut, "https://") {
		r.Fail("src-prefix", "must start with http:// or https://", "a URL prefix such as http://www.example.com/")
	}
	r.Idle("src-filetype=urlfile", "src-absolutepath", "src-bucketName")
	r.Note("src-prefix", "is stripped from each URL; the rest is percent-decoded and used as the key without its query string "+"(osstransfer kept %20 and signatures)")
	r.Give("source.url", "urllist:"+file+"?cut="+url.QueryEscape(cut), "", "src-file-list", "src-prefix")
	r.AcceptDeadLinks("src-file-list")
}
