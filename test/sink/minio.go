package sink

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// With Options.MinIO, the server keeps the tags of uploads, and lists them as MinIO does. See
// generateListObjectsV2Response in
// https://github.com/minio/minio/blob/RELEASE.2025-01-20T14-49-07Z/cmd/api-response.go.

// listedMetadata returns the elements that the query "metadata=true" adds to an object's entry.
func listedMetadata(o *object) string {
	var b strings.Builder
	b.WriteString("<UserMetadata>")
	for _, name := range slices.Sorted(maps.Keys(o.meta)) {
		value := o.meta.Get(name)
		if !strings.HasPrefix(name, "X-Amz-") {
			name = strings.ToLower(name)
		}
		b.WriteString("<" + name + ">" + escapeXML(value) + "</" + name + ">")
	}
	b.WriteString("</UserMetadata>")
	if o.tags != "" {
		b.WriteString("<UserTags>" + escapeXML(o.tags) + "</UserTags>")
	}
	b.WriteString("<Internal><K>1</K><M>0</M></Internal>")
	return b.String()
}

// setTagCount adds the number of an object's tags to the response to a GET or HEAD.
func setTagCount(h http.Header, o *object) {
	if o.tags != "" {
		h.Set("X-Amz-Tagging-Count", strconv.Itoa(strings.Count(o.tags, "&")+1))
	}
}

func (s *Server) getTags(w http.ResponseWriter, r *request) *apiError {
	o := s.find(r.bucket, r.key)
	if o == nil {
		return errNoSuchKey
	}
	tags, err := url.ParseQuery(o.tags)
	if err != nil {
		return errInvalidArgument
	}
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(tags)) {
		b.WriteString("<Tag><Key>" + escapeXML(name) + "</Key><Value>" + escapeXML(tags.Get(name)) + "</Value></Tag>")
	}
	s.answer(w, "<Tagging><TagSet>"+b.String()+"</TagSet></Tagging>")
	return nil
}
