package azblob

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Hints for Azure errors.
const (
	hintVersion = "set api_version=2023-11-03 or another version that the service supports"
	hintSAS     = "the SAS token is invalid, has expired or is not valid yet"
	hintTenant  = "Azure also rejected a new access token; check that the identity and the storage account are in the same tenant"
	hintTier    = "the account does not support this access tier; check preserve.storage_class"
	hintRestore = "the blob is archived; restore it first"
	hintBlocks  = "another program has an unfinished upload for this blob; upload the blob in a single request, " +
		"delete it, or wait a week for Azure to discard the upload"
)

// ruleOf returns the class and hint for an error code, or false if the HTTP status should decide.
// The codes are listed at
// https://learn.microsoft.com/rest/api/storageservices/blob-service-error-codes and
// .../common-rest-api-error-codes.
func ruleOf(code string) (wire.Rule, bool) {
	switch code {
	case "AuthenticationFailed", "InvalidAuthenticationInfo":
		return wire.NewRule(store.Auth, wire.HintAzureKey)
	case "NoAuthenticationInformation", "PublicAccessNotPermitted":
		return wire.NewRule(store.Auth, "the container is not public; provide credentials")
	case "AuthorizationFailure":
		return wire.NewRule(store.Auth, wire.HintAzureAccess)
	case "AuthorizationPermissionMismatch", "AuthorizationResourceTypeMismatch", "AuthorizationServiceMismatch", "InsufficientAccountPermissions":
		return wire.NewRule(store.Auth, wire.HintRights)
	case "AuthorizationSourceIPMismatch", "AuthorizationProtocolMismatch", "AuthorizationResourceMismatch":
		return wire.NewRule(store.Auth, "the SAS token is not valid for this IP address, protocol or container")
	case "KeyBasedAuthenticationNotPermitted":
		return wire.NewRule(store.Auth, "the account does not allow access with account keys; use Microsoft Entra ID or a user delegation SAS")
	case "AccountIsDisabled", "ContainerDisabled":
		return wire.NewRule(store.Auth, "the account or container is disabled")
	case "BlobNotFound", "ResourceNotFound", "PathNotFound":
		return wire.NewRule(store.NotFound, "")
	case "ContainerNotFound", "InvalidResourceName", "FilesystemNotFound":
		return wire.NewRule(store.Misconfigured, "check the container name and the account name")
	case "ContainerBeingDeleted":
		return wire.NewRule(store.Misconfigured, "the container is being deleted")
	case "ServerBusy", "TooManyRequests", "AccountRequestLimitExceeded":
		return wire.NewRule(store.Throttled, "")
	case "BlobAlreadyExists", "ConditionNotMet", "TargetConditionNotMet", "SourceConditionNotMet":
		return wire.NewRule(store.Precondition, "")
	case "InternalError", "OperationTimedOut", "AccountBeingCreated":
		return wire.NewRule(store.Transient, "")
	case "Md5Mismatch", "Crc64Mismatch", "InvalidMd5":
		// Our checksum headers are well-formed, so the content must differ.
		return wire.NewRule(store.Mismatch, "")
	case "BlobArchived", "BlobBeingRehydrated":
		return wire.NewRule(store.Archived, hintRestore)
	case "InvalidBlobOrBlock":
		return wire.NewRule(store.Permanent, hintBlocks)
	case "InvalidBlobType":
		return wire.NewRule(store.Permanent, "a page blob or append blob with this name exists; delete it first")
	case "LeaseIdMissing", "LeaseIdMismatchWithBlobOperation", "LeaseAlreadyPresent", "LeaseLost":
		return wire.NewRule(store.Permanent, "another client holds a lease on the blob; release or break the lease first")
	case "SnapshotsPresent":
		return wire.NewRule(store.Permanent, "the blob has snapshots, which would be deleted with it; delete them first")
	case "BlobImmutableDueToPolicy", "BlobImmutableDueToLegalHold":
		return wire.NewRule(store.Permanent, "an immutability policy or a legal hold protects the blob")
	case "PathAlreadyExists", "DirectoryNotEmpty":
		return wire.NewRule(store.Permanent, "a directory with this name exists")
	case "FeatureNotYetSupportedForHierarchicalNamespaceAccounts", "BlobTagsNotSupportedForAccountType":
		return wire.NewRule(store.Permanent, "accounts with a hierarchical namespace do not support this feature")
	case "InvalidBlockList", "InvalidBlockId", "BlockCountExceedsLimit", "BlockListTooLong", "RequestBodyTooLarge", "EntityTooLarge", "InvalidRange",
		"OutOfRangeInput", "InvalidUri", "InvalidInput", "InvalidMetadata", "MetadataTooLarge", "EmptyMetadataKey", "InvalidHeaderValue",
		"InvalidXmlDocument", "UnsupportedHeader", "UnsupportedHttpVerb", "BlobTierInadequateForContentLength", "InvalidBlobTier", "InvalidTag",
		"TagsTooLarge", "InvalidOperation", "InvalidQueryParameterValue":
		return wire.NewRule(store.Permanent, "")
	}
	return wire.Rule{}, false
}

// responseError is the body of an error response.
type responseError struct {
	XMLName xml.Name `xml:"Error"`
	Code    string   `xml:"Code"`
	Message string   `xml:"Message"`
	Detail  string   `xml:"AuthenticationErrorDetail"`
	Header  string   `xml:"HeaderName"`
}

// parseResponseError parses an error response. A response to HEAD has the error code only in a
// header.
func parseResponseError(w *wire.ResponseError) responseError {
	var r responseError
	if xml.Unmarshal(w.Body, &r) != nil {
		r = responseError{}
	}
	r.Code = cmp.Or(w.Header.Get("X-Ms-Error-Code"), r.Code)
	// The message ends with details that are also in the headers, so drop them.
	r.Message, _, _ = strings.Cut(r.Message, "\nRequestId:")
	return r
}

// classify converts an error response to a classified error.
func (s *Store) classify(op, key string, w *wire.ResponseError) *store.Error {
	r := parseResponseError(w)
	rule, known := r.refineRule()
	if !known {
		rule, known = ruleOf(r.Code)
	}
	if !known {
		rule = wire.RuleOfUnknownCode(w.Status, r.Code)
	}
	if token := s.secret.Load().token; token != nil && w.Status == http.StatusUnauthorized {
		rule = wire.Rule{Class: store.Auth, Hint: hintTenant}
		if token.mayRecover() {
			rule = wire.Rule{Class: store.Transient, Hint: wire.HintRenewed}
		}
	}
	e := w.Fault(op, key, rule, r.Code, r.Message, requestID(w.Header), s.now())
	if r.rejectsTier() {
		e.Class, e.Hint, e.Err = store.Permanent, hintTier, fmt.Errorf("%w: %w", store.ErrClassRejected, e.Err)
	}
	// Azurite's code for an expired token is AuthorizationFailure.
	unauthenticated := r.Code == "AuthenticationFailed" || r.Code == "AuthorizationFailure"
	if unauthenticated && e.Class == store.Auth && s.explainSAS(e, w, r.Detail) {
		return e
	}
	if r.Code == "AuthorizationFailure" { // either a permission or a network rule
		return permissions.Deny(e)
	}
	return wire.NameDenied(permissions, e)
}

// rejectsTier reports whether the account does not support the requested access tier, or any tier.
// Older API versions have no code for this, and name the header instead
// (https://github.com/Azure/azure-sdk-for-rust/issues/165).
func (r *responseError) rejectsTier() bool {
	return r.Code == "BlobAccessTierNotSupportedForAccountType" || strings.EqualFold(r.Header, "x-ms-access-tier")
}

// refineRule distinguishes between errors that share a code.
func (r *responseError) refineRule() (wire.Rule, bool) {
	switch {
	case r.Code == "AuthenticationFailed" && strings.Contains(r.Detail, "Request date header"):
		return wire.NewRule(store.Misconfigured, wire.HintClock)
	case r.Code == "AuthenticationFailed" && (strings.Contains(r.Detail, "time frame") || strings.Contains(r.Detail, "expiry")):
		return wire.NewRule(store.Auth, hintSAS)
	case r.Code == "InvalidHeaderValue" && strings.EqualFold(r.Header, "x-ms-version"), r.Code == "FeatureVersionMismatch",
		r.Code == "InvalidHeaderValue" && strings.Contains(r.Message, "API version"):
		return wire.NewRule(store.Misconfigured, hintVersion)
	case r.Code == "InvalidOperation" && strings.Contains(r.Message, "contentMD5"):
		// Azurite's equivalent of Md5Mismatch
		return wire.NewRule(store.Mismatch, "")
	}
	return wire.Rule{}, false
}

func requestID(h http.Header) string { return wire.Truncate(h.Get("X-Ms-Request-Id"), 200) }
