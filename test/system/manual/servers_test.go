//go:build servers && linux

package manual

import (
	"crypto/rand"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/markdown"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// The addresses of the servers in the manual's Compose files.
const (
	pageBroker   = "localhost:9092"
	pageMQTT     = "localhost:1883"
	pageDatabase = "postgres://postgres@localhost:5432/postgres"
)

// TestLessonsWithServers follows the pages that need a server or a connector's module:
//
//	test/servers/with.sh ~/.cache/flyball/servers go test -tags servers ./test/system/manual -run WithServers -long
func TestLessonsWithServers(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"KAFKA_BROKERS", "KAFKA_LIBS", "POSTGRES_PROGRAMS", "DOCKER_COMPOSE"} {
		if os.Getenv(name) == "" {
			t.Fatalf("%s is not set; run the test with test/servers/with.sh", name)
		}
	}
	docker := read(t, "testdata/docker.bash")
	for page, blocks := range lessons(t, true) {
		t.Run(page, func(t *testing.T) {
			if page == "recipes/readings.md" {
				long.Only(t) // it waits for the end of a minute
				t.Parallel()
				mqttReader(t, docker).play(t, blocks)
				return
			}
			long.Sample(t, 3)
			t.Parallel()
			database := pgserver.Database(t)
			reader{
				allModules: true,
				setup:      fmt.Sprintf("PAGE_DATABASE='%s'\n%s", database, docker),
				local:      append(uniqueTopics(blocks), pageBroker, os.Getenv("KAFKA_BROKERS"), pageDatabase, database),
			}.play(t, blocks)
		})
	}
}

// mqttReader returns a reader with a broker of its own, since pages have fixed topics.
func mqttReader(t *testing.T, docker string) reader {
	address := broker.Start(t, broker.Mosquitto).Address
	publisher := broker.Program(t, broker.Mosquitto, "mosquitto_pub")
	return reader{
		allModules: true,
		setup:      fmt.Sprintf("PAGE_MQTT='%s'\nMOSQUITTO_PUB='%s'\n%s", address, publisher, docker),
		local:      []string{pageMQTT, address},
	}
}

// topicName matches a topic in a command or in Go, up to the end of its name.
var topicName = regexp.MustCompile(`(--topic |Kafka\.Topic\(")[\w-]+`)

// uniqueTopics returns replacements that give a page its own topics. Transactional IDs need none, because they have the
// ID of the flow's state.
func uniqueTopics(blocks []markdown.Block) (pairs []string) {
	suffix := "-" + strings.ToLower(rand.Text())
	for _, b := range blocks {
		for _, topic := range topicName.FindAllString(b.Text, -1) {
			pairs = append(pairs, topic, topic+suffix)
		}
	}
	return pairs
}
