package cos

import "github.com/bucketbrigade/brigade/transfer/store"

// permissions holds the CAM actions for the store's requests, as listed in docs/stores/cos.md.
var permissions = &store.Permissions{
	List: "name/cos:GetBucket", ListBuckets: "name/cos:GetService", Read: "name/cos:GetObject", Stat: "name/cos:HeadObject",
	Write: "name/cos:PutObject", Delete: "name/cos:DeleteObject", Restore: "name/cos:PostObjectRestore",
	BucketSettings: "name/cos:GetBucketVersioning, name/cos:GetBucketObjectLock or name/cos:GetBucketWebsite",
	CreateUpload:   "name/cos:InitiateMultipartUpload", UploadPart: "name/cos:UploadPart", CompleteUpload: "name/cos:CompleteMultipartUpload",
	AbortUpload: "name/cos:AbortMultipartUpload", ListUploads: "name/cos:ListMultipartUploads", ListParts: "name/cos:ListParts",
	ListVersions: "name/cos:GetBucketObjectVersions", ReadVersioning: "name/cos:GetBucketVersioning",
	ReadTags: "name/cos:GetObjectTagging", WriteTags: "name/cos:PutObjectTagging", ReadACL: "name/cos:GetObjectACL", WriteACL: "name/cos:PutObjectACL",
	CreateBucket: "name/cos:PutBucket",
}
