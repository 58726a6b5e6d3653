package checkpoint

import "github.com/weirstream/weir/internal/remote/store/s3store"

type (
	// S3 is a Store in a bucket of an S3 server.
	S3 = s3store.S3
	// S3Options say how a bucket is reached. Package config describes each as checkpoint.s3.
	S3Options = s3store.S3Options
	// S3Credentials say how requests are signed.
	S3Credentials = s3store.S3Credentials
	// S3Error is a request to an S3 server that has failed.
	S3Error = s3store.S3Error
	// Addressing says whether the name of the bucket goes into the host or the path.
	Addressing = s3store.Addressing
	// Encryption says how the server encrypts what it stores.
	Encryption = s3store.Encryption
)

// The ways to name a bucket. AddressAuto is by host for Amazon and by path for all others.
const (
	AddressAuto = s3store.AddressAuto
	AddressPath = s3store.AddressPath
	AddressHost = s3store.AddressHost
)

// The kinds of encryption by the server. With EncryptNone the bucket's default holds.
const (
	EncryptNone = s3store.EncryptNone
	EncryptAES  = s3store.EncryptAES
	EncryptKMS  = s3store.EncryptKMS
)

// NewS3 returns the store in a bucket. It does not check that the bucket exists.
func NewS3(o S3Options) (*S3, error) { return s3store.NewS3(o) }
