package metrics

import (
	"strings"

	"maille/node/store"
	"maille/node/telemetry/scrape"
	"maille/relay/link"
)

// emitter adds methods for the types of Sources.
type emitter struct{ scrape.Emitter }

func (r emitter) gaugesByKind(name string, k Kinds, help string, labels ...string) {
	r.Gauge(name, float64(k.Audio), help, append(labels, "kind", "audio")...)
	r.Gauge(name, float64(k.Video), help, append(labels, "kind", "video")...)
}

func (c Sources) collect(out scrape.Emitter) {
	r := emitter{out}
	r.rooms(c.Rooms())
	open := c.OpenRooms()
	r.Gauge("rooms_in_cluster", float64(open.Cluster), "Open rooms in the cluster, each counted once, excluding provisional ones. Every node reports the same number.")
	r.Gauge("rooms_in_region", float64(open.Region), "Open rooms that are served in this node's region, each counted once. Every node of the region reports the same number.")
	r.Gauge("signal_sessions", float64(c.Sessions()), "Open signalling connections.")
	r.Counters("client_refused_total", c.Guards(), "Rejected client packets, messages and requests, and nodes found in rooms that they may not serve, by reason.", "reason")
	r.Counters("client_unsent_total", c.ClientUnsent(), "Packets to clients that the kernel rejected or that overflowed an ICE-TCP connection, by reason; not_together counts batches that had to be sent without GSO.", "reason")
	for feature, err := range c.ClientFallbacks() {
		r.BoolGauge("client_socket_fallback", err != nil, "1 if the media port works without a Linux kernel feature, which costs CPU time; the log gives the reason.", "feature", feature)
	}
	for peer, st := range c.Links() {
		r.link(peer, st)
	}
	r.Counters("link_refused_total", c.Refused(), "Rejected link connection attempts, by reason.", "reason")
	r.Counters("link_unsent_total", c.Unsent(), "Link packets that the kernel rejected, by reason; not_together counts batches that had to be sent packet by packet.", "reason")
	r.totals(c.Totals())

	load := c.Load()
	const usage = "Fraction of the node's CPU or memory in use, including ffmpeg."
	r.Gauge("load_ratio", load.CPU, usage, "resource", "cpu")
	r.Gauge("load_ratio", load.Memory, usage, "resource", "memory")
	r.Gauge("utilisation_ratio", load.Utilisation, "Highest of the node's CPU, memory and bandwidth utilisation, as placement sees it. Scale a region on its average.")
	r.Gauge("media_shard_busy_ratio", load.Shard, "Fraction of the time in which the busiest media shard is working. Placement uses it if it exceeds the CPU usage.")
	r.Gauge("media_loops", float64(load.Loops), "Goroutines that run the media shards; at most one per core.")
	r.Gauge("overload_level", float64(load.Level), "0 if the node is not overloaded; it refuses new recordings from 1, new rooms from 2, and new participants at 3, unless capacity.overload is serve.")
	r.Counters("overload_refused_total", load.Refused, "Work refused because the node is overloaded, by kind.", "work")
	r.Gauge("packet_wait_seconds", load.Shed.Wait.Seconds(), "Standing queueing delay of packets that wait for the CPU. The node sheds load if it stays above 0.05.")
	r.Gauge("shed_level", float64(load.Shed.Level), "What the node sheds: 0 nothing, 1 padding and repairs, 2 to 4 thumbnail quality, 5 thumbnails, 6 speaker and screen resolution, 7 all video.")
	for cause, d := range load.Shed.Visible {
		r.FloatCounter("shed_seconds_total", d.Seconds(), "Time at shed level 2 or higher, by the resource that was short.", "cause", cause)
	}
	r.Gauge("encoders", float64(load.Encoders), "Video encoders that are running for recordings, streams and ingresses.")
	r.Gauge("encoders_limit", float64(load.EncoderLimit), "Video encoders at which the node refuses further ones; see capacity.encoders.")
	r.Counters("api_unimplemented_total", c.APIFields(), "API calls and joins with unknown or unimplemented fields, by whether the fields were ignored or the call was refused.", "action")
	r.Counters("panics_total", c.Panics(), "Recovered panics, by the kind of unit that failed.", "unit")

	raft := c.Raft()
	r.BoolGauge("raft_is_leader", raft.Leader, "1 if this node is the Raft leader.")
	r.BoolGauge("raft_quorum", raft.Quorum, "1 if this node sees a quorum, so that its commits are expected to succeed.")
	r.BoolGauge("raft_is_voter", raft.Voter, "1 if this node is a Raft voter.")
	r.BoolGauge("raft_failed", raft.Failed, "1 if Raft has stopped on this node because of an error; media forwarding continues.")
	r.Gauge("raft_leaderless_seconds", raft.Leaderless.Seconds(), "How long this node has been without a known Raft leader.")
	r.Counter("raft_leader_changes_total", raft.Changes, "Raft leader changes seen by this node.")
	r.Counter("raft_applied_total", raft.Applied, "Index of the last Raft log entry applied on this node.")

	r.store(c.Store)
	if c.RoomState != nil {
		r.tables(c.RoomState())
	}

	gossip := c.Gossip()
	r.Gauges("gossip_members", gossip.Members, "Cluster members known to this node, including itself, by state.", "state")
	r.Counters("gossip_refused_total", gossip.Refused, "Rejected gossip messages, by reason.", "reason")

	if c.Traces != nil {
		r.Counters("trace_spans_total", c.Traces(), "Trace spans of joins, by export outcome.", "outcome")
	}
}

func (r emitter) rooms(v Rooms) {
	r.Gauge("rooms_active", float64(v.Rooms), "Rooms this node serves.")
	r.Gauge("participants_active", float64(v.Participants), "WebRTC participants connected to this node.")
	const tracks = "Tracks on this node, either published by its WebRTC clients or relayed from other nodes."
	r.gaugesByKind("tracks_active", v.Published, tracks, "origin", "client")
	r.gaugesByKind("tracks_active", v.Relayed, tracks, "origin", "link")
	r.gaugesByKind("subscriptions_active", v.Subscribed, "Tracks that this node sends to its clients.")
	r.Gauge("client_estimates", float64(v.Paths.Known), "Clients that have a downlink bandwidth estimate.")
	r.Gauge("client_short", float64(v.Paths.Short), "Clients that receive less video than they requested because of limited bandwidth.")
	if v.Paths.Known > 0 {
		const help = "Minimum (least) and mean downlink bandwidth estimate across clients; absent if no client has an estimate."
		r.Gauge("client_estimate_bytes_per_second", v.Paths.Least, help, "of", "least")
		r.Gauge("client_estimate_bytes_per_second", v.Paths.Mean, help, "of", "mean")
	}
}

func (r emitter) store(s Store) {
	r.Gauge("store_format", float64(s.Format()), "Format of the cluster's replicated store, as known to this node.")
	r.Gauge("store_pending_entries", float64(s.Pending()), "Store entries that this node has written but not yet committed through Raft.")
	r.tables(s.Usage())
}

func (r emitter) tables(usage []store.Usage) {
	for _, u := range usage {
		table := []string{"table", strings.TrimSuffix(u.Prefix, "/")}
		ratio := max(float64(u.Entries)/float64(u.MaxEntries), float64(u.Bytes)/float64(u.MaxBytes))
		r.Gauge("store_entries", float64(u.Entries), "Entries in a table of the replicated store.", table...)
		r.Gauge("store_bytes", float64(u.Bytes), "Size of the entries in a table of the replicated store.", table...)
		r.Gauge("store_quota_ratio", ratio, "Fraction of a table's entry quota or byte quota in use, whichever is larger; new entries are rejected at 1, or earlier if the table keeps a reserve.", table...)
	}
}

func (r emitter) link(name string, st *link.Stats) {
	peer := []string{"peer", name}
	in, out := []string{"peer", name, "direction", "in"}, []string{"peer", name, "direction", "out"}
	r.BoolGauge("link_up", st != nil, "1 if a link session to this peer is established, 0 otherwise.", peer...)
	if st == nil {
		return
	}
	r.Gauge("link_rtt_seconds", st.RTT.Seconds(), "Smoothed round-trip time, measured by the link's own probes.", peer...)
	r.Gauge("link_loss_ratio", st.Loss, "Fraction of recently sent datagrams that were lost, before any recovery.", peer...)
	r.Gauge("link_queue_delay_seconds", st.Queue.Seconds(), "Standing queuing delay on the network path to the peer.", peer...)
	if st.Cap > 0 {
		r.Gauge("link_estimate_bytes_per_second", st.Cap, "Estimated bandwidth to the peer; absent if no limit has been detected.", peer...)
	}
	if st.Demand > 0 {
		r.Gauge("link_demand_bytes_per_second", st.Demand, "Bandwidth demand on the link; absent if unknown.", peer...)
	}
	r.Gauge("link_lanes", float64(st.Lanes), "QUIC connections that carry the media sent to the peer.", peer...)
	sent := 0
	for _, t := range st.Streams {
		if t.Outgoing {
			sent++
		}
	}
	r.Gauge("link_streams", float64(len(st.Streams)-sent), "Tracks on the link.", in...)
	r.Gauge("link_streams", float64(sent), "Tracks on the link.", out...)
	r.Counter("link_packets_total", st.Received.Packets, "Media packets on the link, including retransmissions.", in...)
	r.Counter("link_packets_total", st.Sent.Packets, "Media packets on the link, including retransmissions.", out...)
	r.Counter("link_bytes_total", st.Received.Bytes, "Datagram payload bytes, excluding QUIC and lower-layer headers.", in...)
	r.Counter("link_bytes_total", st.Sent.Bytes, "Datagram payload bytes, excluding QUIC and lower-layer headers.", out...)
	r.Counter("link_datagrams_total", st.Arrived, "Datagrams sent, by the outcome that the peer reported.", "peer", name, "outcome", "arrived")
	r.Counter("link_datagrams_total", st.Lost, "Datagrams sent, by the outcome that the peer reported.", "peer", name, "outcome", "lost")
	r.Counter("link_repairs_asked_total", st.Asked, "Missing packets that this node asked the peer to retransmit.", peer...)
	r.Counter("link_repairs_unfilled_total", st.RepairMisses, "Packets that the peer asked to have retransmitted but that were no longer buffered.", peer...)
	r.Counter("link_repairs_late_total", st.RepairsLate, "Missing packets that arrived after they had been declared lost.", peer...)
	r.Counter("link_repairs_excess_total", st.Excess, "Packets that the peer asked to have retransmitted, and keyframe replays, in excess of the per-peer limit.", peer...)
	r.Counter("link_tracks_refused_total", st.RefusedPulls, "Track requests from the peer that were rejected.", peer...)
	r.Counter("link_fec_bytes_total", st.ParityBytes, "Parity bytes sent for forward error correction. They are included in maille_link_bytes_total.", peer...)
	r.Counter("link_fec_recovered_total", st.Recovered, "Lost datagrams from the peer that forward error correction recovered.", peer...)
	r.Counter("link_audio_doubled_total", st.Doubled, "Extra copies of audio packets, sent as a precaution against packet loss.", peer...)
}

func (r emitter) totals(all map[Key]Counts) {
	const (
		packets = "Media packets received from and sent to clients, excluding duplicates (in) and retransmissions (out)."
		bytes   = "Media payload bytes received from and sent to clients."
		asked   = "Packets requested in NACKs sent to clients (out) and received from clients (in)."
	)
	drops := make(map[[2]string]uint64)
	for key, c := range all {
		kind, peer := []string{"kind", key.Kind}, []string{"peer", key.Peer}
		in, out := []string{"direction", "in", "kind", key.Kind}, []string{"direction", "out", "kind", key.Kind}
		switch key.Where {
		case Publication:
			r.Counter("client_packets_total", c.Packets, packets, in...)
			r.Counter("client_bytes_total", c.Bytes, bytes, in...)
			r.Counter("client_packets_lost_total", c.Lost, "Packets from clients that never arrived, and some that were recovered later.", kind...)
			r.Counter("client_nacks_total", c.Asked, asked, out...)
		case Subscription:
			r.Counter("client_packets_total", c.Packets, packets, out...)
			r.Counter("client_bytes_total", c.Bytes, bytes, out...)
			r.Counter("client_packets_resent_total", c.Repaired, "Packets retransmitted to clients.", kind...)
			r.Counter("client_nacks_total", c.Asked, asked, in...)
			r.Counter("client_keyframe_requests_total", c.Keyframes, "Keyframe requests received from clients.", kind...)
		case LinkIn:
			r.Counter("link_packets_lost_total", c.Lost, "Packets from the peer that were lost and not recovered by retransmission.", peer...)
			r.Counter("link_repairs_filled_total", c.Repaired, "Retransmissions from the peer that filled a sequence gap.", peer...)
		case LinkOut:
			r.Counter("link_repairs_answered_total", c.Repaired, "Packets retransmitted to the peer.", peer...)
		}
		for why, n := range c.Drops {
			drops[[2]string{key.Where, why}] += n
			if key.Where == LinkSession && n > 0 {
				r.Counter("link_packets_dropped_total", n, "Packets dropped on a link, by reason; reasons with a zero count are omitted.", "peer", key.Peer, "reason", why)
			}
		}
	}
	for at, n := range drops {
		r.Counter("packets_dropped_total", n, "Dropped packets, by location and reason.", "where", at[0], "reason", at[1])
	}
}
