package place

// maxVoters is enough to survive two losses. More voters would make each commit slower.
const maxVoters = 5

// VoterCount returns how many of n servers of one zone vote. One more than an odd number would have to agree to each
// commit, and would not help to survive another loss.
func VoterCount(n int) int { return min(n, maxVoters) - 1 + min(n, maxVoters)%2 }

// ChooseVoters returns the servers that vote in Raft, so that the zone with the most votes has as few as possible.
// Among equal choices it takes the servers that come first, and always the very first: the caller lists the leader,
// then the current voters.
//
// Three servers vote in place of five if only that lets the cluster lose any zone. A zone that fails is likelier than
// two servers in different zones that fail at once.
func ChooseVoters(servers []Node) []Node {
	if len(servers) == 0 {
		return nil
	}
	voters := spread(servers, VoterCount(len(servers)))
	if _, decides := DecisiveZone(voters); decides && len(voters) > 3 {
		three := spread(servers, 3)
		if _, decides := DecisiveZone(three); !decides {
			return three
		}
	}
	return voters
}

// spread returns the first n nodes that keep to the lowest possible limit for each zone.
func spread(nodes []Node, n int) []Node {
	for limit := 1; ; limit++ {
		var chosen []Node
		zones := map[string]int{}
		for _, node := range nodes {
			if zones[node.Zone]++; zones[node.Zone] <= limit {
				chosen = append(chosen, node)
			}
			if len(chosen) == n {
				return chosen
			}
		}
	}
}

// DecisiveZone returns a zone without which the other voters are no quorum, and reports whether there is one.
func DecisiveZone(voters []Node) (zone string, ok bool) {
	zones := map[string]int{}
	for _, n := range voters {
		if zones[n.Zone]++; 2*zones[n.Zone] >= len(voters) {
			return n.Zone, true
		}
	}
	return "", false
}
