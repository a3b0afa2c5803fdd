about: 10 meetings of 4, a third of whose participants can only use port 443
ramp: 12s
duration: 8s
layout: 3x3
rooms: 10
cores: 2
regions:
  - {name: paris, people: 4, cameras: 4, microphones: 4}
lines:
  - {name: firewall, percent: 33.3, transport: tls}
goals: [loss<1%, joined>=100%, frozen<0.5%, sound_gap.p95<500ms]
