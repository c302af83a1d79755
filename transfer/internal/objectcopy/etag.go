package objectcopy

import "github.com/bucketbrigade/brigade/transfer/store"

// keepsETags reports whether copies are divided like their sources in order to get the same ETags.
func (o *Options) keepsETags() bool {
	return o.Same.Wanted && o.Destination.Abilities().Scheme == "s3"
}

// keepsParts reports whether the copy of a multipart object needs the same parts.
func (o *Options) keepsParts() bool { return o.keepsETags() || o.Histories != nil }

// partsThreshold returns the size in bytes from which the object is written in parts. To keep its
// ETag, an object is written in parts exactly if its source was; but see tryStream.
func (c *copier) partsThreshold() int64 {
	keepsETag := c.Options.keepsETags()
	switch {
	case c.Options.PartsFrom > 0:
	case c.src.Sums.PartsMD5 != "" && c.Options.keepsParts():
		return 1 // Equal ETags also let later passes compare two histories by their listings.
	case keepsETag && c.Options.PartSize == 0 && c.oneRequestKeepsETag():
		return maxSinglePut + 1
	}
	return c.Options.MultipartThreshold(c.Node.Tuning)
}

// oneRequestKeepsETag reports whether a copy in one request can get the source's ETag.
func (c *copier) oneRequestKeepsETag() bool {
	var destination any = c.Options.Destination
	if c.Options.Histories != nil {
		destination = c.Options.Histories.Destination
	}
	if to, ok := destination.(interface{ HasOpaqueETags() bool }); ok && to.HasOpaqueETags() {
		return false
	}
	return isMD5(c.src.ETag, c.src.Sums.MD5)
}

// isMD5 reports whether an ETag is the given raw MD5. Azure and Google report an MD5 beside another ETag.
func isMD5(etag, md5 string) bool { return md5 != "" && store.SumsOfETag(etag).MD5 == md5 }

// lostChecksum returns a loss if a client has stored a SHA checksum with src that the finished copy dst lacks.
// CRCs do not count, because SDKs and servers add them unasked.
func (o *Options) lostChecksum(src, dst *store.Object) []store.Loss {
	const reason = "the copy is stored with another kind of checksum"
	switch {
	case !o.keepsETags(), o.Source.Abilities().Scheme != "s3":
	case src.Sums.SHA256 != "" && dst.Sums.SHA256 == "":
		return []store.Loss{{What: "checksum", Name: "sha256", Reason: reason}}
	case src.Sums.SHA1 != "" && dst.Sums.SHA1 == "":
		return []store.Loss{{What: "checksum", Name: "sha1", Reason: reason}}
	}
	return nil
}
