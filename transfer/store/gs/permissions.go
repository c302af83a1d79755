package gs

import "github.com/bucketbrigade/brigade/transfer/store"

// permissions holds the IAM permissions for the store's requests, as listed in docs/stores/gs.md.
var permissions = &store.Permissions{
	List: "storage.objects.list", ListBuckets: "storage.buckets.list", Read: "storage.objects.get", Write: "storage.objects.create",
	Delete: "storage.objects.delete", Overwrite: "storage.objects.delete", BucketSettings: "storage.buckets.get",
	CreateUpload: multipartWrite, UploadPart: multipartWrite, CompleteUpload: multipartWrite,
	AbortUpload: "storage.multipartUploads.abort", ListUploads: "storage.multipartUploads.list", ListParts: "storage.multipartUploads.listParts",
	ReadACL: "storage.objects.getIamPolicy", WriteACL: "storage.objects.setIamPolicy",
	CreateBucket: "storage.buckets.create",
}

const multipartWrite = "storage.objects.create and storage.multipartUploads.create"
