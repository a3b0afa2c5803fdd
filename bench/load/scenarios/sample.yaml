# A load test for:  maille bench run FILE
# Every field is here. Only regions has to be there. A number or time that is left out is 0, except seed, ramp,
# duration, frame_rate, rooms and the nodes of a region: these have the values below.

# One line for maille bench list.
about: twelve people in two regions, and a node that fails

# The network between the regions: lan, france, europe, world, bad or awful. maille bench list has
# their figures.
wan: france

# Repeats the same losses, speakers and order of joining.
seed: 1

# People join during ramp. settle gives the last ones time to negotiate with the others. Everything is measured for duration after both.
ramp: 10s
settle: 0s
duration: 30s

# What people see: speaker (one in large, others small), 3x3, 4x4, 5x5, all, which is everybody in full size, or none, which subscribes to no track.
layout: speaker
# What cameras send: vp8, vp9 or h264. With no_simulcast they send one encoding instead of three. VP9 always has three
# spatial layers in one stream.
codec: vp8
no_simulcast: false
# Frames a second, 15 to 30. VP9 is a recording that then plays slower, so its bitrate falls in proportion.
frame_rate: 30
# For the processor time of servers: all microphones send speech all the time, and who publishes receives nothing.
steady: false
# Everybody signals like livekit-client in Chromium: one peer connection, offers with Chromium's codec lists (850 kB at 300 tracks),
# and WebSocket compression. Otherwise every other participant has two peer connections, and offers list four codecs.
chromium: false

# About how many processors the nodes and the people need together. On a smaller machine, maille bench run says so, and --fit
# leaves out rooms or people who only watch. 0 is not known.
cores: 1

# How many rooms there are. Each has the people below.
rooms: 1

# Where nodes and people are. Up to as many people have a camera, a microphone and a screen to share as
# these numbers say. A region without nodes is served by the others. muted_cameras and muted_microphones say how
# many of them are published muted, by those who join first; such a microphone is unmuted for its turns of speech.
regions:
  - {name: paris, nodes: 1, people: 8, cameras: 3, microphones: 4, screens: 0, muted_cameras: 0, muted_microphones: 0}
  - {name: lyon, nodes: 1, people: 4, cameras: 1, microphones: 2, screens: 0}

# How often anybody leaves and comes back, each person turns the page of a layout, and anybody mutes or writes to the
# others. 0s is never.
return: 0s
page: 0s
mute: 0s
chat: 0s

# What happens, at times after the ramp. Besides these there are
#   drain node lyon, add node lyon, kill leader, cut paris-lyon, heal paris-lyon, delay paris-lyon 100ms,
#   rate paris-lyon 5Mbit, restart node lyon, start node lyon (that was killed), freeze node lyon (for 10 s),
#   upgrade node lyon and downgrade node lyon (from and to --older), fill disk lyon, free disk lyon,
#   damage disk lyon (of a killed node), open room lyon
# kill and drain without a region take the node with the most people. paris>lyon is one direction.
faults:
  - {at: 10s, do: kill node lyon}
  - {at: 20s, do: loss paris-lyon 5%}

# What decides about the verdict. --slo replaces them. gap@lyon.p95 is about the people of one region, and
# rooms_lost, rooms_wrong and rooms_refused about the records of rooms.
goals:
  - join.p95<3s
  - gap.p95<6s
