about: a node loses all UDP to the other nodes, and its participants move
ramp: 6s
duration: 30s
regions:
  - {name: paris, people: 5, cameras: 2, microphones: 2}
  - {name: lyon, people: 5, cameras: 2, microphones: 2}
  - {name: marseille, people: 0}
faults:
  - {at: 5s, do: block paris-lyon udp}
  - {at: 5s, do: block marseille-lyon udp}
goals: [gap.p95<10000ms, sound_gap.p95<10000ms, joined>=100%, rooms_lost<1, frozen<20%]
