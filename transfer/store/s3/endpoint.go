package s3

import (
	"cmp"
	"context"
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
	endpoint := "https://s3." + cmp.Or(region, defaultRegion) + ".amazonaws.com"
	if strings.HasPrefix(region, "cn-") {
		endpoint += ".cn"
	}
	return endpoint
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

// warnedEndpoints holds the endpoints that isolate has warned about.
var warnedEndpoints sync.Map

// isolate removes the endpoints and the region that conf took from this machine, for a store with
// store.Config.SelfContained. They belong to other credentials. Only the settings of a profile that
// the location names remain.
func isolate(conf *aws.Config, cfg store.Config, opts options) {
	ambient := configuredEndpoint(*conf)
	if ambient == "" && opts.region == "" && (strings.HasPrefix(conf.Region, "cn-") || strings.HasPrefix(conf.Region, "us-gov-")) {
		ambient = AmazonEndpoint(conf.Region) // No redirect leads from the default region to these.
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
	if log := cfg.Diagnostics.Log; log != nil && ambient != "" && opts.endpoint == "" && configuredEndpoint(*conf) == "" {
		if _, warned := warnedEndpoints.LoadOrStore(ambient, true); !warned {
			log.Warn("the remote has no endpoint, so it uses Amazon S3 and ignores the AWS configuration; edit the remote to give it one",
				"ignored", store.RedactURLs(ambient))
		}
	}
}
