package osstransfer

import (
	"net/url"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
)

// source gives the location of the source, its credentials and the list of what to take of it.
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

// disk is a folder that all machines see at the same place. Its links are followed, as the tool does.
func disk(r *conf.ForeignReader) {
	const allowed = "an absolute folder, such as /data/photos/"
	dir := r.Need("src-absolutepath", allowed)
	if dir == "" {
		return
	}
	if !strings.HasPrefix(dir, "/") {
		r.Fail("src-absolutepath", "is no absolute folder", allowed)
	}
	dir = strings.TrimRight(dir, "/") + "/"
	r.Give("source.url", conf.StoreURL("file", "", dir, "links", "follow"), "", "src-absolutepath")
	r.Idle("src-filetype=diskfile", "src-prefix", "src-bucketName")
	list(r, dir)
}

func cloud(r *conf.ForeignReader, kind string) {
	r.Idle("src-filetype="+kind, "src-absolutepath")
	endpoint := strings.TrimRight(r.Need("src-endpoint", "the endpoint of the source"), "/")
	bucket, prefix := r.Bucket("src-bucketName"), folderIn(r, "src-prefix")
	if text := r.Text("src-prefix"); text != "" && !strings.HasSuffix(text, "/") {
		r.Note("src-prefix", "is the folder "+prefix+", as in osstransfer: other keys that begin so are not copied")
	}
	scheme, options := "s3", []string{"endpoint", endpoint} // baidufile speaks S3 as well
	switch kind {
	case "qiniufile":
		if !strings.Contains(endpoint, "://") {
			endpoint = "http://" + endpoint // as the tool does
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

// list gives the list of keys, whose lines begin with the folder that is copied.
func list(r *conf.ForeignReader, folder string) {
	file := r.Text("src-file-list")
	if file == "" {
		return
	}
	why := ""
	if folder != "" {
		file += "?cut=" + url.QueryEscape(folder)
		why = "its lines have whole keys, of which Brigade wants what is behind " + folder
	}
	r.Give("filter.keys_from", file, why, "src-file-list")
}

// urls is a list of URLs. What the tool cuts off by its length has to be there.
func urls(r *conf.ForeignReader) {
	file := r.Need("src-file-list", "the file with the URLs")
	cut := r.Need("src-prefix", "what all URLs of the list begin with and no name at the destination has, such as http://www.example.com/")
	if cut != "" && !strings.HasPrefix(cut, "http://") && !strings.HasPrefix(cut, "https://") {
		r.Fail("src-prefix", "does not begin as URLs do", "such as http://www.example.com/")
	}
	r.Idle("src-filetype=urlfile", "src-absolutepath", "src-bucketName")
	r.Note("src-prefix", "is cut off the URLs; what is left is a name once it is decoded and has lost its query, where osstransfer kept %20 and signatures")
	r.Give("source.url", "urllist:"+file+"?cut="+url.QueryEscape(cut), "", "src-file-list", "src-prefix")
}
