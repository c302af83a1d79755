package s3

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// AmazonEndpoint returns the endpoint of Amazon S3 in a region. "" means the default region.
func AmazonEndpoint(region string) string {
	region = cmp.Or(region, defaultRegion)
	params := s3.EndpointParameters{Region: &region}
	resolved, err := s3.NewDefaultEndpointResolverV2().ResolveEndpoint(context.Background(), params)
	if err != nil { // Opening the store reports the invalid region.
		return "https://s3." + region + ".amazonaws.com"
	}
	return resolved.URI.String()
}

// AmazonPartition returns the partition of a region, as ARNs name it. The SDK does not export its table.
func AmazonPartition(region string) string {
	switch {
	case strings.HasPrefix(region, "cn-"):
		return "aws-cn"
	case strings.HasPrefix(region, "us-gov-"):
		return "aws-us-gov"
	case strings.HasPrefix(region, "eusc-"):
		return "aws-eusc"
	}
	return "aws"
}

// Endpoint returns the endpoint that a store would use on this machine. It reads the AWS
// configuration, but needs no credentials.
func Endpoint(ctx context.Context, cfg store.Config) (string, error) {
	opts, err := parseOptions(cfg.Location)
	if err != nil || opts.endpoint != "" {
		return opts.endpoint, err
	}
	opts.anonymous = true
	conf, err := loadConfig(ctx, cfg, opts)
	if err != nil {
		return "", configError("open", opts, err)
	}
	return cmp.Or(configuredEndpoint(conf), AmazonEndpoint(conf.Region)), nil
}

// configuredEndpoint returns the endpoint for S3 in the AWS configuration, or "" if it has none.
func configuredEndpoint(conf aws.Config) string {
	return aws.ToString(s3.NewFromConfig(conf).Options().BaseEndpoint)
}

// Ignored returns a message with a remedy if a store uses Amazon S3 although this machine's AWS
// configuration names another server, and otherwise "". It sends no requests.
func Ignored(ctx context.Context, cfg store.Config) string {
	opts, err := parseOptions(cfg.Location)
	if !cfg.SelfContained || cfg.Location.Scheme != "s3" || err != nil || opts.endpoint != "" {
		return ""
	}
	cfg.SelfContained, opts.anonymous = false, true
	conf, err := loadConfig(ctx, cfg, opts)
	if err != nil {
		return ""
	}
	return isolate(&conf, cfg.Credentials.AccessKey, opts)
}

// endpointVariables name the server for S3, in order of precedence.
var endpointVariables = []string{"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}

// endpointVariable returns the name of the variable that sets the server for S3, or "".
func endpointVariable() string {
	for _, name := range endpointVariables {
		if os.Getenv(name) != "" {
			return name
		}
	}
	return ""
}

// warned holds the messages that warnOnce has logged.
var warned sync.Map

// warnOnce logs a message unless it is "" or has been logged before. log may be nil.
func warnOnce(log *slog.Logger, message string) {
	if log == nil || message == "" {
		return
	}
	if _, repeated := warned.LoadOrStore(message, true); !repeated {
		log.Warn(message)
	}
}

// isolate removes the endpoints and the region that conf took from this machine, for a store with
// store.Config.SelfContained. They belong to other credentials. Only the settings of a profile that
// the location names remain. If that leaves the store with Amazon S3 instead of a configured server,
// isolate keeps the configuration if it is meant for accessKey, and otherwise returns a message.
func isolate(conf *aws.Config, accessKey string, opts options) (ignored string) {
	whole, ambient := *conf, configuredEndpoint(*conf)
	if ambient == "" && opts.region == "" && AmazonPartition(conf.Region) != "aws" {
		ambient = AmazonEndpoint(conf.Region) // No redirect leads from the default region to another partition.
	}
	conf.BaseEndpoint, conf.Region = nil, cmp.Or(opts.region, amazonRegionInHost(hostOf(opts.endpoint)))
	conf.ConfigSources = slices.DeleteFunc(slices.Clone(conf.ConfigSources), func(source any) bool {
		profile, isProfile := source.(config.SharedConfig)
		if !isProfile || opts.profile == "" {
			return true
		}
		conf.Region = cmp.Or(conf.Region, profile.Region)
		if profile.BaseEndpoint != "" {
			conf.BaseEndpoint = &profile.BaseEndpoint
		}
		return false
	})
	switch {
	case ambient == "" || opts.endpoint != "" || configuredEndpoint(*conf) != "" || ambient == AmazonEndpoint(conf.Region):
		return ""
	case isMeantFor(whole, accessKey):
		*conf = whole
		return ""
	}
	return fmt.Sprintf("the remote has no endpoint, so it uses Amazon S3 and not %s from %s, which may be meant for other "+
		"credentials; edit the remote: give its keys again, and set its endpoint to that server or to %s",
		store.RedactURLs(ambient), cmp.Or(endpointVariable(), "the AWS configuration"), AmazonEndpoint(conf.Region))
}

// isMeantFor reports whether the server in an AWS configuration is the one for an access key. It is
// if Amazon cannot have issued the key, or if the variables or the profile that name the server have
// the same key. See
// https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_identifiers.html#identifiers-prefixes.
func isMeantFor(conf aws.Config, accessKey string) bool {
	if accessKey == "" {
		return false
	}
	if !strings.HasPrefix(accessKey, "AKIA") && !strings.HasPrefix(accessKey, "ASIA") {
		return true
	}
	var ofVariables, ofProfile string
	for _, source := range conf.ConfigSources {
		switch s := source.(type) {
		case config.EnvConfig:
			ofVariables = s.Credentials.AccessKeyID
		case config.SharedConfig:
			if endpointVariable() == "" {
				ofProfile = cmp.Or(s.Credentials.AccessKeyID, s.RoleARN, s.SSOAccountID, s.CredentialProcess)
			}
		}
	}
	return cmp.Or(ofProfile, ofVariables) == accessKey
}
