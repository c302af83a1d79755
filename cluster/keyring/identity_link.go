package keyring

import "fmt"

// LinkAuthority returns two certificates in DER: one for the API's CA of the key from, and one in
// which that CA signs the CA of the key to. A server that adds them to its chain is accepted by
// clients that pin the first CA, without having its key. Unlike the cross-signatures of
// NewAPIIdentity, they do not limit the length of the path, so the links of several rotations
// form a chain.
func LinkAuthority(from, to Key) ([][]byte, error) {
	issuer, err := from.apiAuthority()
	if err != nil {
		return nil, fmt.Errorf("link certificate authorities: %w", err)
	}
	next, err := to.apiAuthority()
	if err != nil {
		return nil, fmt.Errorf("link certificate authorities: %w", err)
	}
	var link [][]byte
	for _, subject := range []*apiAuthority{issuer, next} {
		template := authorityTemplate(subject.cert.Subject.CommonName, -1)
		template.SubjectKeyId = subject.cert.SubjectKeyId
		cert, err := signCert(template, issuer.cert, subject.cert.PublicKey, issuer.signer)
		if err != nil {
			return nil, fmt.Errorf("link certificate authorities: %w", err)
		}
		link = append(link, cert.Raw)
	}
	return link, nil
}
