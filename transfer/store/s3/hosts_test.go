package s3

import (
	"net/url"
	"testing"
)

func TestOnlyS3HostsCountAsAmazon(t *testing.T) {
	for want, hosts := range map[bool][]string{
		true: {
			"s3.amazonaws.com", "S3.EU-WEST-1.amazonaws.com.", "a.b.s3.us-gov-east-1.amazonaws.com", "s3-us-west-2.amazonaws.com",
			"s3-fips.dualstack.us-east-1.amazonaws.com", "s3.cn-north-1.amazonaws.com.cn", "b.s3-accelerate.dualstack.amazonaws.com",
			"s3-external-1.amazonaws.com", "bucket.vpce-1a2b-3c4d.s3.eu-west-1.vpce.amazonaws.com", "ap-123.s3-accesspoint.us-east-1.amazonaws.com",
		},
		false: {
			"ec2-192-0-2-1.compute-1.amazonaws.com", "ec2-192-0-2-1.eu-west-1.compute.amazonaws.com", "s3-123.us-east-1.elb.amazonaws.com",
			"s3-0123abcd.elb.us-east-1.amazonaws.com", "s3.execute-api.us-east-1.amazonaws.com", "b.s3-website-us-east-1.amazonaws.com",
			"vpce-1.vpce-svc-2.us-east-1.vpce.amazonaws.com", "s3.us-east-1.elb.amazonaws.com", "s3.amazonaws.com.example", "mys3.amazonaws.com",
			"s3.eusc-de-east-1.amazonaws.eu.example", "s3.eusc-de-east-1.elb.amazonaws.eu",
		},
	} {
		for _, host := range hosts {
			endpoint := "https://" + host + ":443"
			if got := isAWS(endpoint); got != want {
				t.Errorf("isAWS(%s) = %v, want %v", endpoint, got, want)
			}
			if got := trustedHosts(&url.URL{Host: host}, endpoint); (len(got) > 0) != want {
				t.Errorf("trustedHosts(%s) = %q, want the host to be trusted = %v", host, got, want)
			}
		}
	}
}

func TestEndpointsOfEveryPublicPartition(t *testing.T) {
	for region, want := range map[string]string{
		"us-east-1":      "https://s3.us-east-1.amazonaws.com",
		"us-gov-west-1":  "https://s3.us-gov-west-1.amazonaws.com",
		"cn-north-1":     "https://s3.cn-north-1.amazonaws.com.cn",
		"eusc-de-east-1": "https://s3.eusc-de-east-1.amazonaws.eu",
	} {
		if got := AmazonEndpoint(region); got != want {
			t.Errorf("AmazonEndpoint(%s) = %s, want %s", region, got, want)
		}
		if _, got := vendorOf(want); got != region || !isAWS(want) || amazonRegionInHost(hostOf(want)) != region {
			t.Errorf("%s has the region %q and isAWS() = %t, want %s and true", want, got, isAWS(want), region)
		}
	}
}
