package kafka

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/aws/aws-msk-iam-sasl-signer-go/signer"
	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go/logging"
	"golang.org/x/oauth2"

	"github.com/weirstream/weir/internal/remote/secret"
)

// MechanismMSK is IAM access control of Amazon MSK. On the wire it is OAUTHBEARER, and the token
// is a request signed with AWS credentials.
const MechanismMSK = "AWS_MSK_IAM"

// roleSession is the session name of an assumed role. It is part of the Kafka principal, and a
// broker lets a connection re-authenticate only as the same principal. With a name that changed,
// each renewal would need a new connection.
const roleSession = "weir"

// AWS is the identity that MechanismMSK authenticates with. Without Profile and AccessKey, the
// AWS SDK's default credential chain applies.
type AWS struct {
	Region  string
	Profile string
	// RoleARN, if not empty, is an IAM role to assume. The profile, the keys or the default chain
	// then serve only to assume it.
	RoleARN, ExternalID                string
	AccessKey, SecretKey, SessionToken string
	// Each of these files, if not nil, replaces the corresponding field above. Its current content
	// is used for each new token.
	AccessKeyFile, SecretKeyFile, SessionTokenFile *secret.Text
}

// signTimeout limits the search for credentials.
const signTimeout = 5 * time.Second

// tokens returns cached MSK tokens that are signed with the credentials of a.
func (a AWS) tokens(l *logins) *tokens { return cachedTokens(a.fetch, l) }

// fetch returns a new token. Its errors are reduced to plain text, because Describe would attribute
// a network error to the broker.
func (a AWS) fetch(ctx context.Context) (*oauth2.Token, error) {
	ctx, cancel := context.WithTimeout(ctx, signTimeout)
	defer cancel()
	token, err := a.sign(ctx)
	if err == nil {
		return token, nil
	}

	reason := secret.HideAWSFiles(err.Error())
	if process := (*processcreds.ProviderError)(nil); errors.As(err, &process) {
		// The SDK's message quotes the output of the process, which may hold a secret.
		reason = "the credential_process of the AWS profile failed or printed no valid credentials"
	}
	return nil, errors.New("get an access token from AWS IAM (kafka.sasl.aws): " + reason)
}

// sign returns a new token. The token expires no later than the credentials that signed it.
func (a AWS) sign(ctx context.Context) (*oauth2.Token, error) {
	provider, err := a.provider(ctx)
	if err != nil {
		return nil, fmt.Errorf("load the AWS configuration: %w", err)
	}
	keys, err := provider.Retrieve(ctx)
	if err != nil {
		return nil, fmt.Errorf("get AWS credentials: %w", err)
	}
	signed, expiryMillis, err := signer.GenerateAuthTokenFromCredentialsProvider(ctx, a.Region,
		credentials.StaticCredentialsProvider{Value: keys})
	if err != nil {
		return nil, err
	}
	token := &oauth2.Token{AccessToken: signed, Expiry: time.UnixMilli(expiryMillis)}
	if keys.CanExpire && keys.Expires.Before(token.Expiry) {
		token.Expiry = keys.Expires
	}
	return token, nil
}

// provider returns the source of credentials. It is built for each token, so that rotated
// credential files take effect.
func (a AWS) provider(ctx context.Context) (aws.CredentialsProvider, error) {
	static := credentials.NewStaticCredentialsProvider(a.AccessKeyFile.Or(a.AccessKey), a.SecretKeyFile.Or(a.SecretKey),
		a.SessionTokenFile.Or(a.SessionToken))
	// Explicit keys without a role need nothing from the AWS configuration.
	if a.AccessKey != "" && a.RoleARN == "" {
		return static, nil
	}
	client := awshttp.NewBuildableClient().WithTransportOptions(func(t *http.Transport) { t.DisableKeepAlives = true })
	options := []func(*config.LoadOptions) error{
		config.WithRegion(a.Region), config.WithSharedConfigProfile(a.Profile), config.WithHTTPClient(client),
		config.WithLogger(logging.Nop{}),
	}
	if a.AccessKey != "" {
		options = append(options, config.WithCredentialsProvider(static))
	}
	cfg, err := config.LoadDefaultConfig(ctx, options...)
	if err != nil || a.RoleARN == "" {
		return cfg.Credentials, err
	}
	return stscreds.NewAssumeRoleProvider(sts.NewFromConfig(cfg), a.RoleARN, func(o *stscreds.AssumeRoleOptions) {
		o.RoleSessionName = roleSession
		if a.ExternalID != "" {
			o.ExternalID = &a.ExternalID
		}
	}), nil
}
