package store

import (
	"maps"
	"net/url"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// RegionLocator returns the endpoint and region options for a bucket that the service at l lists in
// the given region. An empty value removes the option. ok is false if l is to be used as it is.
type RegionLocator func(l Location, listed string) (endpoint, region string, ok bool)

// regionLabel matches a region that is safe in a host name. A server chooses the text, and must not
// be able to direct signed requests to another domain.
var regionLabel = lazyre.New(`^[A-Za-z0-9][A-Za-z0-9_-]{0,62}$`)

// InRegion returns l with the options that reach a bucket in a region, which is named as in Bucket.
// It returns l itself if the region is empty or invalid, or if the provider needs no other options.
func (r Registry) InRegion(l Location, listed string) Location {
	locate := r[l.Scheme].LocateRegion
	if locate == nil || !regionLabel.MatchString(listed) {
		return l
	}
	endpoint, region, ok := locate(l, listed)
	if !ok {
		return l
	}
	options := url.Values{}
	maps.Copy(options, l.Options)
	for name, value := range map[string]string{"endpoint": endpoint, "region": region} {
		options.Del(name)
		if value != "" {
			options.Set(name, value)
		}
	}
	l.Options = options
	return l
}
