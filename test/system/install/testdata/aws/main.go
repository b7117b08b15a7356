// This program prints a token for RDS without its signature. It makes no request.
package main

import (
	"context"
	"fmt"
	"log"
	"strings"

	_ "github.com/flyball-stream/flyball/dataflow/aws"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

func main() {
	target := secret.Target{Service: secret.Postgres, Address: "127.0.0.1:5432", User: "app"}
	token, err := secret.Ref("iam:aws:eu-west-1").Credential(context.Background(), target)
	if err != nil {
		log.Fatal(err)
	}
	request, _, _ := strings.Cut(token.Secret, "&X-Amz-")
	fmt.Println(request)
}
