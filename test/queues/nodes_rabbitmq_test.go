//go:build linux

package queues

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/broker"
)

// rabbitNodes have two quorum queues. Under MQTT these are the sessions of the flow and of the bare client.
type rabbitNodes struct {
	peers
	ctl string // the path of rabbitmqctl
}

func startRabbitNodes(t testing.TB) nodes {
	servers := broker.StartRabbitMQCluster(t, broker.RabbitMQ)
	return rabbitNodes{peers{servers}, broker.Program(t, broker.RabbitMQ, "rabbitmqctl")}
}

// startMQTTNodes lifts the delivery limit of sessions, as the manual demands. MQTT does not tell a source of it.
func startMQTTNodes(t testing.TB) nodes {
	servers := broker.StartRabbitMQCluster(t, broker.RabbitMQMQTT,
		"mqtt.durable_queue_type = quorum", fmt.Sprint("mqtt.prefetch = ", trialWindow))
	n := rabbitNodes{peers{servers}, broker.Program(t, broker.RabbitMQ, "rabbitmqctl")}
	until(t, nil, "the policy", func() (bool, any) {
		_, err := n.control(t, "set_policy", "sessions", "^mqtt-subscription-", `{"delivery-limit":-1}`)
		return err == nil, err
	})
	return n
}

// control runs rabbitmqctl. Neither AMQP nor MQTT can tell or change the leader of a queue.
func (n rabbitNodes) control(t testing.TB, args ...string) (string, error) {
	home := n.servers[0].Dir
	settings, err := os.ReadFile(filepath.Join(home, "environment"))
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(t.Context(), n.ctl, args...)
	cmd.Env = append(os.Environ(), "HOME="+home, "PATH="+filepath.Dir(n.ctl)+":"+os.Getenv("PATH"), "LC_ALL=C.UTF-8",
		"RABBITMQ_CTL_ERL_ARGS=+sbwt none +sbwtdcpu none +sbwtdio none -kernel inet_dist_use_interface {127,0,0,1}")
	cmd.Env = append(cmd.Env, strings.Fields(string(settings))...)
	text, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("rabbitmqctl: %w: %s", err, text)
	}
	return string(text), nil
}

// A quorumQueue is what the leader of a queue reports.
type quorumQueue struct {
	leader            string
	running, messages int // members, and messages that are ready or unacknowledged
}

const listQueues = `[begin
	{ok, Members, {_, Node} = Leader} = ra:members(amqqueue:get_pid(Q)),
	{ok, #{machine := #{num_messages := Messages}}, _} = ra:member_overview(Leader),
	Running = [M || M <- Members, element(1, ra:members({local, M})) == ok],
	io:format("queue ~s ~s ~b ~b~n", [element(4, amqqueue:get_name(Q)), Node, length(Running), Messages])
end || Q <- rabbit_amqqueue:list(), amqqueue:get_type(Q) == rabbit_quorum_queue].`

// inspect waits until the input and the output have leaders, and the sessions of MQTT's probes are gone.
func (n rabbitNodes) inspect(o *oracle) (in, out quorumQueue) {
	o.t.Helper()
	until(o.t, nil, "two quorum queues", func() (bool, any) {
		text, err := n.control(o.t, "eval", listQueues)
		found := 0
		for line := range strings.Lines(text) {
			var name string
			var q quorumQueue
			if _, err := fmt.Sscanf(line, "queue %s %s %d %d", &name, &q.leader, &q.running, &q.messages); err != nil {
				continue
			}
			found++
			if strings.Contains(name, o.Out) {
				out = q
			} else {
				in = q
			}
		}
		if err != nil {
			o.t.Log("   ", err) // its text differs each time, which would count as progress
		}
		return found == 2, found
	})
	return in, out
}

func (n rabbitNodes) leader(o *oracle) *broker.Server {
	in, _ := n.inspect(o)
	return n.named(in.leader)
}

// transferLeaders is true when each queue has another leader. A member that lags may refuse.
const transferLeaders = `Move = fun Move(Old, [Next | Others]) ->
	ra:transfer_leadership(Old, Next),
	timer:sleep(100),
	case ra:members(Old) of {ok, _, New} when New /= Old -> true; _ -> Move(Old, Others ++ [Next]) end
end,
lists:all(fun(Q) ->
	{ok, Members, Leader} = ra:members(amqqueue:get_pid(Q)),
	Move(Leader, Members -- [Leader])
end, [Q || Q <- rabbit_amqqueue:list(), amqqueue:get_type(Q) == rabbit_quorum_queue]).`

func (n rabbitNodes) changeLeaders(o *oracle, load func()) {
	n.inspect(o) // no queue may vanish during the change
	var text string
	var err error
	var isDone atomic.Bool
	go func() {
		text, err = n.control(o.t, "eval", transferLeaders)
		isDone.Store(true)
	}()
	until(o.t, nil, "other leaders", func() (bool, any) {
		load()
		return isDone.Load(), nil
	})
	if strings.TrimSpace(text) != "true" {
		o.t.Fatalf("change the leaders: %s (%v)", text, err)
	}
}

func (n rabbitNodes) mend(o *oracle) {
	n.servers.Start()
	until(o.t, nil, "all members of the queues", func() (bool, any) {
		in, out := n.inspect(o)
		return in.running == 3 && out.running == 3, []int{in.running, out.running}
	})
}

func (n rabbitNodes) held(o *oracle, name string) int {
	in, out := n.inspect(o)
	if name == o.In {
		return in.messages
	}
	return out.messages
}
