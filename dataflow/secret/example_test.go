package secret_test

import (
	"context"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/secret"
)

func ExampleRegister() {
	secret.Register("vault", func(_ context.Context, role string, t secret.Target) (secret.Credential, error) {
		return secret.Credential{Secret: "a token of " + role + " for " + t.Address}, nil
	})

	password := secret.Ref("iam:vault:billing")
	c, err := password.Credential(context.Background(), secret.Target{Service: secret.Postgres, Address: "db:5432"})
	fmt.Println(c.Secret, err)
	_, err = password.Value()
	fmt.Println(err)
	// Output:
	// a token of billing for db:5432 <nil>
	// secret iam:vault:billing: a cloud identity cannot be used here; want env:NAME or @FILE
}
