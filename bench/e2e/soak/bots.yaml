about: the simulated participants of the soak test, who watch, take turns speaking and chat
ramp: 3s
duration: 24h # until meeting.mjs stops them
layout: 3x3 # tiles of a fixed size, so that keyframes are rare
frame_rate: 15
chat: 20s
regions:
  - {name: paris, people: 1, cameras: 1, microphones: 1}
  - {name: lyon, people: 1, microphones: 1}
  - {name: reunion, people: 1, microphones: 1}
