# A load test scenario. Run it with:  maille bench run FILE
# This file lists every field, but only regions is required. Omitted numbers and durations default to 0, except for
# seed, ramp, duration, frame_rate, rooms and a region's nodes, which default to the values below.

# A one-line description, as shown by maille bench list.
about: twelve participants in two regions, with a node failure

# The emulated network between the regions: lan, france, europe, world, distant, bad, awful or national. maille bench list shows
# their latency and packet loss.
wan: france

# The random seed. The same seed reproduces the packet loss, the speaking turns and the join order.
seed: 1

# Participants join during ramp. settle gives the last ones time to finish negotiating. The measurement then runs for
# duration.
ramp: 10s
settle: 0s
duration: 30s

# Each participant's video layout: speaker (one large tile and thumbnails), 3x3, 4x4, 5x5, all (every video at full
# size) or none (no subscriptions).
layout: speaker
# The video codec: vp8, vp9 or h264. With no_simulcast, cameras send one encoding instead of three. VP9 always has three
# spatial layers in one stream. Without a codec, they send VP8, with built_in_page at the bitrates of the page's VP9.
codec: ""
no_simulcast: false
# Frames per second, 15 to 30. VP9 is a recording that plays more slowly at lower rates, so its bitrate falls in
# proportion.
frame_rate: 30
# A constant load for measuring server CPU usage: all microphones send speech continuously, and publishers subscribe to
# nothing.
steady: false
# Makes each camera and microphone send on its own schedule, as real clients do, and charges the servers for splitting
# their batched writes. Otherwise all send together every 10 ms, which takes less CPU time on both sides. steady implies
# it, and so do maille bench versus and maille bench capacity.
independent: false
# Makes every participant signal like livekit-client in Chromium: one peer connection, offers with Chromium's codec
# lists (850 kB at 300 tracks), and WebSocket compression. Otherwise every second participant uses two peer connections,
# and offers list four codecs.
chromium: false

# Makes every participant subscribe like the built-in page: only to the videos on screen, and to open microphones. It
# overrides chromium, and --link implies it.
built_in_page: false

# The approximate number of cores that the nodes and participants need in total, or 0 if unknown. On a smaller machine,
# maille bench run prints a warning, and --fit removes rooms or participants that only subscribe.
cores: 1

# The number of rooms. Each room has all the participants listed under regions.
rooms: 1
# Stages replace duration. Each changes the number of rooms evenly, as in {duration: 30s, rooms: 5}.
stages: []

# Access lines for shares of the participants. transport is udp, tcp or tls (TURN), and burst the mean run of losses:
#   {name: home, percent: 30, transport: udp, down_mbit: 8, up_mbit: 3, rtt: 30ms, loss_percent: 1, burst: 2}
lines: []
# Real Chromium browsers that watch the first room, as in {region: paris, line: home}.
probes: []

# The nodes and participants (people) in each region. A region without nodes is served by the other regions.
# cameras, microphones and screens are the numbers of participants that publish each kind of track. muted_cameras and
# muted_microphones are how many of those tracks are published muted, by the participants that join first. A muted
# microphone is unmuted during its speaking turns.
regions:
  - {name: paris, nodes: 1, people: 8, cameras: 3, microphones: 4, screens: 0, muted_cameras: 0, muted_microphones: 0}
  - {name: lyon, nodes: 1, people: 4, cameras: 1, microphones: 2, screens: 0}
# Gives the muted tracks to the participants that join last instead, so that they join while media is flowing.
muted_last: false

# Mean intervals between participant activities; 0s means never.
#   return: one of the participants leaves and rejoins
#   page:   each participant switches to the next page of its layout
#   mute:   one of the participants mutes or unmutes
#   chat:   one of the participants sends a chat message
return: 0s
page: 0s
mute: 0s
chat: 0s
# The length of each speaking turn, in an order that reaches every microphone once per round. 0s means 2 to 6 s.
turn: 0s
# Makes each turn one word of 400 ms, from the end of the ramp. The speaker switches its microphone on, speaks 300 ms
# later without waiting for subscribers, and mutes. Microphones other than muted_microphones are published only then,
# and with a fixed turn they are called first.
roll_call: false

# The faults to inject, at times relative to the end of the ramp. The other available actions are:
#   nodes:    drain node lyon, add node lyon, kill leader, restart node lyon, start node lyon (after a kill),
#             freeze node lyon (for 10 s), upgrade node lyon (from --older), downgrade node lyon (to --older)
#   CPU:      starve node lyon 1/10 (of a core, for 20 s; the goal recovery.max limits the time back to full quality)
#   network:  cut paris-lyon, heal paris-lyon, delay paris-lyon 100ms, rate paris-lyon 5Mbit,
#             reorder paris-lyon 40ms, mtu paris-lyon 1280, block paris-lyon udp,
#             flap paris-lyon (down for 2 s of every 8), close media lyon (its ports; needs nft), open media lyon
#   disks:    fill disk lyon, free disk lyon, damage disk lyon (after a kill), pause disk lyon (for 7 s)
#   rooms:    open room lyon
# Without a region, kill and drain choose the node with the most participants. paris>lyon affects only one direction.
faults:
  - {at: 10s, do: kill node lyon}
  - {at: 20s, do: loss paris-lyon 5%}

# The goals that the run must meet to pass. --slo overrides them. A goal such as gap@lyon.p95 covers the participants of
# one region. rooms_lost, rooms_wrong and rooms_refused count lost rooms, inconsistent room records and failures to
# open a room. frozen is the share of the viewing time during which video was frozen.
# participants, audio, video, resolution and chat are shares of what should have arrived, in total or for the worst
# .subscriber or .publisher. Each has default goals, which any goal of yours on the same one replaces. So do frame_rate,
# timely_audio, timely_video, lip_sync, timely_chat and ordered_chat. video@home covers the participants on one line.
# turn_start, first_word and turn_latency judge the first 400 ms of each turn, and have no default goals.
goals:
  - audio.subscriber>=80%
  - join.p95<3s
  - gap.p95<6s
  - frozen<10%
