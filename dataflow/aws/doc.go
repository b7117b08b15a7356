// Package aws logs in to Amazon RDS, MSK and S3 with the IAM identity of the process. Import it for its side effect:
//
//	import _ "github.com/flyball-stream/flyball/dataflow/aws"
//
// Then the reference iam:aws can be the Password of a postgres.Database or a kafka.Cluster, the AccessKey of an
// objects.Store, and the parameter role of an s3:// URL. The package does nothing until a connector uses such a
// reference.
//
// # Keys
//
// Each machine finds its keys with the default chain of the AWS SDK: environment variables, a web identity (IRSA), the
// profile in ~/.aws (keys, SSO, credential_process or an assumed role), the container's role (ECS, EKS Pod Identity),
// and the role of the EC2 instance. The reference iam:aws:profile=NAME selects a profile for one connection.
//
// Temporary keys are renewed after half of their life, or ten minutes if that is earlier. If the renewal fails, they
// serve until they expire. Keys in a file are read again after five seconds. Sessions of assumed roles are named
// flyball, unless $AWS_ROLE_SESSION_NAME or role_session_name says otherwise.
//
// # Tokens
//
// Each login to RDS or MSK gets a new token, which expires after 15 minutes or with its keys. It is signed for the
// region in the server's host name, or else in $AWS_REGION or the profile. The reference iam:aws:REGION, or
// iam:aws:REGION,profile=NAME, overrides both. The region of a bucket is a setting of its store.
//
// A token for RDS names the host and the port, so connect to the endpoint itself, not through an alias or a tunnel. A
// token for MSK is valid for all clusters in the region that the identity may use.
package aws
