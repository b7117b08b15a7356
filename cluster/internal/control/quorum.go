package control

// LostVoters returns the names of the voting servers that are not there, if the cluster has neither a leader nor a
// quorum without them. Otherwise it returns nil.
func (c *Control) LostVoters() (names []string) {
	if leader, _ := c.Leader(); leader != "" || c.Err() != nil {
		return nil
	}
	f := c.raft.GetConfiguration()
	if f.Error() != nil {
		return nil
	}
	servers := f.Configuration().Servers
	if lost := lostVoters(servers, c.known()); 2*len(lost) >= len(votersOf(servers)) {
		for _, s := range lost {
			names = append(names, parseNode(s.Address).Name)
		}
	}
	return names
}
