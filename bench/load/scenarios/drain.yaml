about: a node is drained for an upgrade, and its participants migrate to other nodes
ramp: 10s
duration: 30s
regions:
  - {name: paris, nodes: 2, people: 12, cameras: 2, microphones: 4}
  - {name: lyon, people: 10, cameras: 1, microphones: 3}
  - {name: marseille, people: 8, cameras: 1, microphones: 3}
faults:
  - {at: 10s, do: drain node paris}
goals: [join.p95<3s, gap.p95<500ms, gap.max<2s, frozen<2%, sound_gap.p95<500ms]
