about: the path between two nodes fails in several ways, while a third node is healthy
ramp: 6s
duration: 60s
regions:
  - {name: paris, people: 5, cameras: 2, microphones: 2}
  - {name: lyon, people: 5, cameras: 2, microphones: 2}
  - {name: marseille, people: 0}
faults:
  - {at: 4s, do: block paris-lyon flow}
  - {at: 10s, do: cut paris>lyon}
  - {at: 16s, do: heal paris-lyon}
  - {at: 16s, do: mtu paris-lyon 1280}
  - {at: 32s, do: loss paris-lyon 25%}
  - {at: 44s, do: cut paris-lyon}
  - {at: 47s, do: open room lyon}
goals: [gap.p95<2000ms, sound_gap.p95<2000ms, joined>=100%, rooms_lost<1, rooms_refused<1, frozen<5%]
