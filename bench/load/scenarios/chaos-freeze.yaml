about: a node hangs for 10 s, as on an overloaded virtual machine
ramp: 8s
duration: 35s
regions:
  - {name: paris, people: 10, cameras: 2, microphones: 4}
  - {name: lyon, people: 10, cameras: 1, microphones: 3}
  - {name: marseille, people: 10}
faults:
  - {at: 5s, do: freeze node marseille}
goals: [gap@marseille.p95<6s, gap@paris.p95<500ms, gap@lyon.p95<500ms, joined>=100%,
        rooms_lost<1, rooms_wrong<1, frozen<8%, sound_gap.p95<6s]
