about: a node whose participants only subscribe is killed and restarted
ramp: 8s
duration: 25s
regions:
  - {name: paris, people: 10, cameras: 2, microphones: 4}
  - {name: lyon, people: 10, cameras: 1, microphones: 3}
  - {name: marseille, people: 10}
faults:
  - {at: 5s, do: kill node marseille}
  - {at: 8s, do: start node marseille}
goals: [gap@marseille.p95<1500ms, gap@paris.p95<500ms, gap@lyon.p95<500ms, joined>=100%,
        rooms_lost<1, rooms_wrong<1, frozen<3%, sound_gap.p95<1500ms]
