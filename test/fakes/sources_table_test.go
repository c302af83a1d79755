//go:build integration

package fakes_test

// Sources that are no pages.
const (
	// believed: no page and no SDK that could be found shows it. The code or the status is that of the vendor's relatives.
	believed = "believed"
	// own: a fault or a limit of the fake itself, which no client should meet.
	own = "the fake's own"
	// httpItself: RFC 9110 defines the status, and the vendor's pages name no code.
	httpItself = "RFC 9110"
)

// sources says for each fake where its refusals are shown, by source: a page of the vendor's, or a file of an SDK.
var sources = map[string]map[string]string{
	"oss": {
		"ali-oss 6.23.0, README.md, Known Errors": "400 EntityTooSmall, 400 InvalidArgument, 400 InvalidDigest, 400 InvalidObjectName, 400 InvalidPart, " +
			"400 InvalidPartOrder, 400 MalformedXML, 400 OperationNotSupported, 403 AccessDenied, 403 RequestTimeTooSkewed, 403 SecurityTokenExpired, " +
			"403 SignatureDoesNotMatch, 404 NoSuchBucket, 404 NoSuchKey, 404 NoSuchUpload, 409 RestoreAlreadyInProgress, 412 PreconditionFailed",
		"alibabacloud-oss-go-sdk-v2 1.6.1, oss, tests": "403 InvalidAccessKeyId, 403 SecondLevelDomainForbidden, 409 FileAlreadyExists, " +
			"409 ObjectNotAppendable, 409 PositionNotEqualToLength, any InvalidRange",
		"https://www.alibabacloud.com/help/en/oss/developer-reference/getobject": "304 NotModified, 400 InvalidTargetType, 403 InvalidObjectState, 404 SymlinkTargetNotExist",
		"https://www.alibabacloud.com/help/en/oss/developer-reference/putobject": "400 InvalidEncryptionAlgorithmError",
		"https://www.alibabacloud.com/help/en/oss/user-guide/0048-00000401":      "400 PublicEndpointForbidden",
		believed: "400 IncompleteBody, 400 InvalidTag, 400 NotSymlink, 403 InvalidSecurityToken, 404 NoSuchVersion, 405 MethodNotAllowed",
		own:      "500 InternalError, 501 NotImplemented",
	},
	"cos": {
		"https://www.tencentcloud.com/document/product/436/7730": "304 NotModified, 400 BadDigest, 400 EntityTooLarge, 400 EntityTooSmall, 400 ExpiredToken, " +
			"400 IncompleteBody, 400 InvalidArgument, 400 InvalidCopySource, 400 InvalidDigest, 400 InvalidObjectName, 400 InvalidPart, 400 InvalidPartOrder, " +
			"400 InvalidRequest, 400 InvalidSHA1Digest, 400 InvalidTag, 400 InvalidURI, 400 KeyTooLong, 400 MAZOperationNotSupportOnOAZBucket, 400 MalformedXML, " +
			"400 MissingRequestBodyError, 400 NotSupportedStorageClass, 400 OAZOperationNotSupportOnMAZBucket, 400 VerifyAlgorithmNotSupported, 403 AccessDenied, " +
			"403 InvalidAccessKeyId, 403 InvalidObjectState, 403 RequestTimeTooSkewed, 403 SignatureDoesNotMatch, 404 NoSuchBucket, 404 NoSuchKey, " +
			"404 NoSuchTagSet, 404 NoSuchUpload, 405 RestoreNonArchiveObject, 409 RestoreAlreadyInProgress, 412 PreconditionFailed, any InvalidRange",
		"https://www.tencentcloud.com/document/product/436/57456": "403 DownloadForbidden",
		"https://cloud.tencent.com/document/product/436/102489":   "403 PathStyleDomainForbidden",
		believed: "404 NoSuchEncryptionConfiguration, 404 NoSuchVersion, 405 MethodNotAllowed, 409 FileAlreadyExists",
		own:      "500 InternalError, 501 NotImplemented",
	},
	"bos": {
		"https://cloud.baidu.com/doc/BOS/s/Ajwvysfpl": "400 BadDigest, 400 EntityTooSmall, 400 InappropriateJSON, 400 InvalidArgument, 400 InvalidEncryptionAlgorithm, " +
			"400 InvalidHTTPAuthHeader, 400 InvalidHTTPRequest, 400 InvalidObjectName, 400 InvalidPart, 400 InvalidPartOrder, 400 InvalidTargetType, " +
			"400 MalformedJSON, 400 MetadataTooLarge, 400 RequestExpired, 403 AccessDenied, 403 InvalidAccessKeyId, 403 SignatureDoesNotMatch, " +
			"404 NoSuchBucket, 404 NoSuchKey, 404 NoSuchUpload, 409 OffsetIncorrect, 412 PreconditionFailed, any InvalidRange",
		"https://cloud.baidu.com/doc/BOS/s/pkcafu76j": "403 ObjectUnappendable",
		httpItself: "304 NotModified",
		believed:   "400 InvalidStorageClass, 403 InvalidObjectState, 403 InvalidSessionToken, 404 SymlinkTargetNotExist, 409 RestoreAlreadyInProgress",
		own:        "501 NotImplemented",
	},
	"kodo": {
		"https://developer.qiniu.com/kodo/3928/error-responses": "400, 401, 403, 404, 405, 406, 413, 612, 614, 631, 640, 701",
		httpItself: "any", // 416
		own:        "501",
	},
	"uss": {
		"https://github.com/upyun/docs/blob/master/sources/api/errno.md": "400 40000003, 400 40000006, 400 40000011, 400 40000014, 400 40000015, 400 40000025, 400 40000034, " +
			"400 40011051, 400 40011052, 400 40011054, 400 40011055, 400 40011056, 400 40011058, 400 40011059, 400 40011060, 400 40011061, 400 40011062, " +
			"401 40100001, 401 40100002, 401 40100003, 401 40100004, 401 40100005, 401 40100006, 401 40100012, 401 40100016, 401 40100017, " +
			"403 40300001, 403 40300002, 403 40300003, 403 40300005, 403 40300014, 403 40300027, 404 40400001, 406 40600001, 406 40600002, 408 40800001, 503 50300000",
		"https://help.upyun.com/knowledge-base/errno/": "400 40001001, 400 40001022, 400 40001023, 400 40001025, 400 40001027, 400 40001030, 400 40001031, " +
			"400 40001032, 400 40001034, 400 40001035",
		own: "405 40500000",
	},
	"gcs": {
		"https://docs.cloud.google.com/storage/docs/json_api/v1/status-codes": "400 invalid, 400 parseError, 401 authError, 401 required, 408 uploadBrokenConnection, " +
			"412 conditionNotMet, 500 internalError",
		"https://cloud.google.com/storage/docs/xml-api/reference-status": "400 BadDigest",
		"google-cloud-java, integration tests of multipart uploads":      "400 MalformedCompleteMultipartUploadRequest",
		"https://github.com/jschneier/django-storages/issues/1021":       "403 SignatureDoesNotMatch",
		believed: "400 ExpiredToken, 400 IncompleteBody, 400 InvalidArgument, 400 any, 401 AuthenticationRequired, 404 NoSuchBucket, 404 NoSuchKey, " +
			"404 NoSuchUpload, 405 MethodNotAllowed, 411 MissingContentLength, 412 PreconditionFailed",
		own: "500 InternalError",
	},
	"s3": {
		"https://docs.aws.amazon.com/AmazonS3/latest/API/ErrorResponses.html": "400 BadDigest, 400 IncompleteBody, 400 InvalidArgument, 400 InvalidPart, 400 InvalidRequest, " +
			"400 MalformedXML, 403 AccessDenied, 403 SignatureDoesNotMatch, 404 NoSuchKey, 404 NoSuchUpload, 412 PreconditionFailed, 501 NotImplemented, " +
			"404 NoSuchVersion, 405 MethodNotAllowed, any InvalidRange, any PreconditionFailed",
		"https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetObject.html": "403 InvalidObjectState",
		own: "500 InternalError",
	},
}
