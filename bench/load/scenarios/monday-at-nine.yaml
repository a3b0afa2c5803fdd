about: meetings start on the hour, from offices, homes, trains and behind firewalls
cores: 2
ramp: 5s
settle: 5s
layout: 3x3
frame_rate: 15
chat: 300ms
rooms: 1
stages:
  - {duration: 10s, rooms: 3}   # the early ones
  - {duration: 10s, rooms: 3}
  - {duration: 3s, rooms: 8}    # nine o'clock
  - {duration: 25s, rooms: 8}
  - {duration: 12s, rooms: 2}
regions:
  - {name: paris, people: 3, cameras: 2, microphones: 3}
  - {name: lyon, people: 2, cameras: 1, microphones: 2}
lines:
  - {name: firewall, percent: 25, transport: tls, rtt: 10ms}
  - {name: vpn, percent: 10, transport: tcp, rtt: 30ms}
  - {name: home, percent: 25, down_mbit: 10, rtt: 30ms, loss_percent: 0.5, burst: 2}
  - {name: train, percent: 5, down_mbit: 1, rtt: 80ms, loss_percent: 2, burst: 3}
probes:
  - {region: paris, line: firewall}
  - {region: lyon, line: home}
goals:
  - joined>=100%
  - dropped<1
  - join.p95<3s
  - frozen<2%
  - sound_gap.p95<1s
  - video>=97%
  - video@train>=80%
  - probe_picture.max<4s
  - probe_frozen<5%
  - probe_concealed<5%
