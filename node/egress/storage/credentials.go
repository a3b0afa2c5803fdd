package storage

import (
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"maille/node/config"
	"maille/node/limits/destination"
	"maille/node/util/httpclient"
)

// credentialsTimeout limits one request for the credentials of a role. All uploads wait for it.
const credentialsTimeout = 10 * time.Second

const errNoCredentials = invalidError("this node has no credentials for record.s3; set record.s3.access_key and record.s3.secret, " +
	"or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or record.s3.role")

// nodeCredentials returns the credentials for the default bucket, or nil if there are none.
func nodeCredentials(cfg config.S3, dial destination.Dial, log *slog.Logger) *credentials.Credentials {
	if cfg.Role {
		return credentials.New(newRole(cfg.Region, dial, log))
	}
	if cfg.AccessKey != "" {
		return credentials.NewStaticV4(cfg.AccessKey, cfg.Secret, "")
	}
	id, secret := os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY")
	if id == "" || secret == "" {
		return nil
	}
	return credentials.NewStaticV4(id, secret, os.Getenv("AWS_SESSION_TOKEN"))
}

// role fetches temporary credentials, and renews them before they expire. The AWS variables select the source: a web
// identity token, a container credentials endpoint, or else the instance metadata service.
type role struct {
	*credentials.IAM
	log *slog.Logger
}

// newRole gives the provider its own HTTP client, because that of an upload refuses metadata addresses.
func newRole(region string, dial destination.Dial, log *slog.Logger) role {
	iam := &credentials.IAM{Region: region, Client: httpclient.New(httpclient.Options{
		Dial: dial, Proxy: proxyForSTS, Timeout: credentialsTimeout, NoKeepAlive: true,
	})}
	switch { // minio-go does not read the variables with which the AWS SDKs override these endpoints
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		iam.Endpoint = os.Getenv("AWS_ENDPOINT_URL_STS")
	case os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")+os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") == "":
		iam.Endpoint = strings.TrimRight(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/")
	}
	return role{iam, log}
}

// proxyForSTS applies HTTPS_PROXY. The other sources use plain HTTP, and a proxy would get the role of its own machine.
func proxyForSTS(r *http.Request) (*url.URL, error) {
	if r.URL.Scheme != "https" {
		return nil, nil
	}
	return http.ProxyFromEnvironment(r)
}

// RetrieveWithCredContext implements credentials.Provider.
func (r role) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	value, err := r.IAM.RetrieveWithCredContext(cc)
	if err == nil {
		return value, nil
	}
	r.log.Warn("cannot get the credentials of the IAM role for record.s3", "err", err)
	return value, roleError{}
}

// roleError hides its cause from API callers, because the cause describes the node's own infrastructure.
type roleError struct{}

func (roleError) Error() string {
	return "this node cannot get the credentials of its IAM role; see its log, and record.s3.role"
}
