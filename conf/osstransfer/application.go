package osstransfer

import (
	"net/url"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// ApplicationKeys returns the keys of application.yml, the job file of osstransfer's Java version.
// JD Cloud documents them on the page "数据迁移工具 Osstransfer" of its manual for object storage
// (https://github.com/jdcloudcom/cn).
func ApplicationKeys() []conf.OldKey {
	const location, target = "source.url", "destination.url"
	return []conf.OldKey{
		{Name: "jobType", To: "type"},
		{Name: "sourceType", To: location},
		{Name: "urlType", To: location},
		{Name: "filePath", To: location + ", filter.keys_from"},
		{Name: "urlFilePrefix"},
		{Name: "ContentDispositionTooLongContinue", Usual: "false", Why: "Brigade does not shorten or omit a long header"},
		{Name: "task.limit.threadCount", Why: "Brigade adjusts the number of concurrent objects to the stores"},
		{Name: "task.limit.qps", To: "limits.requests"},
		{Name: "transfer.coverFile", To: "compare"},
		{Name: "transfer.put.maxsize", To: "multipart.threshold"},
		{Name: "transfer.multipart.partsize", To: "multipart.part_size"},
		{Name: "transfer.multipart.threads", Why: "Brigade adjusts the number of concurrent parts to the stores"},
		{Name: "src.access.id", To: "source.access_key"},
		{Name: "src.secret.key", To: "source.secret_key"},
		{Name: "src.endpoint", To: location},
		{Name: "src.bucket", To: location},
		{Name: "src.prefix", To: location + ", filter.include"},
		{Name: "des.access.id", To: "destination.access_key"},
		{Name: "des.secret.key", To: "destination.secret_key"},
		{Name: "des.endpoint", To: target},
		{Name: "des.bucket", To: target},
		{Name: "des.prefix", To: target},
	}
}

// IsApplication reports whether data is an application.yml. The key jobType alone does not show
// that, because ossimport has it too.
func IsApplication(name string, data []byte) bool {
	n, _ := conf.KnownOldKeys(name, flatten(data), ApplicationKeys()[1:])
	return n > 0
}

// ReadApplication converts an application.yml. firstPath returns the first entry of a list of
// files. It is called only if the job's keys depend on that entry.
func ReadApplication(name string, data []byte, firstPath func(list string) (string, error)) (*conf.Foreign, error) {
	r, err := conf.NewForeignReader(Tool, name, flatten(data), ApplicationKeys())
	if err != nil {
		return nil, err
	}
	kind := r.Word("sourceType", "s3file", "s3file", "aliyunfile", "diskfile", "disklistfile", "urlfile")
	var kept string // the start of each key that the source's location does not leave in it
	switch kind {
	case "diskfile":
		kept = applicationDirectory(r)
	case "disklistfile":
		applicationFileList(r, firstPath)
	case "urlfile":
		applicationURLs(r)
	default:
		kept = applicationBucket(r, kind)
	}
	if kind != "s3file" && kind != "aliyunfile" {
		r.Idle("sourceType: "+kind, "src.endpoint", "src.bucket", "src.prefix", "src.access.id", "src.secret.key")
	}
	if kind != "urlfile" {
		r.Idle("sourceType: "+kind, "urlType")
	}
	if n := r.Count("task.limit.qps", 0); n > 0 {
		const maxRequests = 1_000_000
		r.Give("limits.requests", strconv.FormatInt(min(n, maxRequests), 10), "", "task.limit.qps")
	}
	if r.Word("jobType", "listObject", "listObject", "transfer") == "transfer" {
		applicationDestination(r, kept)
		return r.Done()
	}
	r.Give("type", fsm.TypeList, "", "jobType")
	r.Note("jobType", "listObject, the default, only lists the source; to copy it, set jobType: transfer, which needs no list")
	return r.Done()
}

// globCharacter matches the characters that have a meaning in a pattern.
var globCharacter = lazyre.New(`[\\*?\[\]{},]`)

// applicationBucket converts a source bucket, and returns the directory of its prefix. The prefix
// selects keys, and is not removed from them.
func applicationBucket(r *conf.ForeignReader, kind string) (dir string) {
	r.Idle("sourceType: "+kind, "filePath", "urlFilePrefix")
	endpoint := strings.TrimRight(r.Need("src.endpoint", "the source endpoint"), "/")
	prefix := strings.TrimLeft(r.Text("src.prefix"), "/")
	dir = prefix[:strings.LastIndexByte(prefix, '/')+1]
	scheme, options := "s3", []string{"endpoint", endpoint}
	if kind == "aliyunfile" {
		scheme, options = "oss", conf.OSSOptions(endpoint, false)
	}
	r.Give("source.url", conf.StoreURL(scheme, r.Bucket("src.bucket"), dir, options...), "",
		"sourceType", "src.endpoint", "src.bucket", "src.prefix")
	if start := prefix[len(dir):]; start != "" {
		pattern := "/" + globCharacter.ReplaceAllString(start, `\$0`) + "*{,/**}"
		r.Give("filter.include", pattern, "selects the keys that start with "+prefix, "src.prefix")
	}
	r.GiveSecret("source.access_key", "src.access.id")
	r.GiveSecret("source.secret_key", "src.secret.key")
	return dir
}

// absolutePath returns filePath, which must be absolute.
func absolutePath(r *conf.ForeignReader, allowed string) string {
	path := r.Need("filePath", allowed)
	if !strings.HasPrefix(path, "/") {
		r.Fail("filePath", "is not an absolute path", allowed)
	}
	return path
}

// applicationDirectory converts a source directory. A file's key is its absolute path without the
// first urlFilePrefix characters, so it returns the rest of the directory's path.
func applicationDirectory(r *conf.ForeignReader) (kept string) {
	dir := strings.TrimRight(absolutePath(r, "an absolute directory path, such as /data/photos"), "/") + "/"
	r.Give("source.url", conf.StoreURL("file", "", dir, "links", "follow"), "", "filePath")
	characters, cut := []rune(dir), r.Count("urlFilePrefix", 0)
	if cut > int64(len(characters)) {
		r.Fail("urlFilePrefix", "would remove the start of each file's name",
			"at most "+strconv.Itoa(len(characters))+", the length of "+dir)
		return ""
	}
	return strings.TrimLeft(string(characters[cut:]), "/")
}

// applicationFileList converts a list of absolute paths. The source is the directory that
// urlFilePrefix removes from them.
func applicationFileList(r *conf.ForeignReader, firstPath func(list string) (string, error)) {
	list, dir := absolutePath(r, "the absolute path of a list of files"), "/"
	if cut := r.Count("urlFilePrefix", 0); cut > 1 {
		first, err := firstPath(list)
		if err != nil {
			r.Fail("filePath", err.Error(), "a list with one absolute path per line")
			return
		}
		characters := []rune(first)
		cut = min(cut, int64(len(characters)))
		removed, rest := string(characters[:cut]), string(characters[cut:])
		if !strings.HasSuffix(removed, "/") && !strings.HasPrefix(rest, "/") {
			r.Fail("urlFilePrefix", "would split a name in "+first, "the length of a directory that has all listed files")
		}
		dir = strings.TrimRight(removed, "/") + "/"
	}
	r.Give("source.url", conf.StoreURL("file", "", dir, "links", "follow"), "", "sourceType", "urlFilePrefix")
	r.Give("filter.keys_from", list+"?cut="+url.QueryEscape(dir), "", "filePath")
}

// applicationURLs converts a URL list.
func applicationURLs(r *conf.ForeignReader) {
	source := "urllist:" + r.Need("filePath", "the path of the URL list")
	if r.Word("urlType", "", "onlyUrl") == "" {
		r.Note("urlType", "is not set, but each line of the list must start with a URL, as with onlyUrl")
	}
	if cut := r.Count("urlFilePrefix", 0); cut > 0 {
		source += "?cut_length=" + strconv.FormatInt(cut, 10)
		r.Note("urlFilePrefix", "the rest of each URL is percent-decoded, and used as the key without its query string")
	} else {
		r.Note("urlFilePrefix", "is not set, so each URL's path is used as the key")
	}
	r.Give("source.url", source, "", "filePath", "urlFilePrefix")
	r.AcceptDeadLinks("filePath")
}

// applicationDestination converts the destination and the way in which it is written. kept is put
// between des.prefix and each key.
func applicationDestination(r *conf.ForeignReader, kept string) {
	endpoint := r.Need("des.endpoint", "the endpoint, such as https://s3.cn-north-1.jdcloud-oss.com")
	prefix, why := folderIn(r, "des.prefix")+kept, ""
	if kept != "" {
		why = "the keys keep " + kept + " from the source"
	}
	r.Give("destination.url", conf.StoreURL("s3", r.Bucket("des.bucket"), prefix, "endpoint", strings.TrimRight(endpoint, "/")),
		why, "des.endpoint", "des.bucket", "des.prefix")
	r.GiveSecret("destination.access_key", "des.access.id")
	r.GiveSecret("destination.secret_key", "des.secret.key")
	if !r.Bool("transfer.coverFile", true) {
		r.Give("compare", "missing", "", "transfer.coverFile")
	}
	giveUploadSize(r, "multipart.threshold", "transfer.put.maxsize")
	giveUploadSize(r, "multipart.part_size", "transfer.multipart.partsize")
}

// giveUploadSize converts a number of bytes to the nearest size that multipart uploads allow.
func giveUploadSize(r *conf.ForeignReader, path, key string) {
	const minSize, maxSize = 100 << 10, 5 << 30
	given := r.Count(key, 0)
	if given == 0 {
		return
	}
	size := min(max(given, minSize), maxSize)
	if size != given {
		r.Note(key, "is out of range; using "+conf.SizeText(size))
	}
	r.Give(path, conf.SizeText(size), "", key)
}
