about: a 10 s network partition between two regions during a meeting
ramp: 8s
duration: 25s
regions:
  - {name: paris, people: 10, cameras: 2, microphones: 4}
  - {name: lyon, people: 10, cameras: 1, microphones: 3}
  - {name: marseille, people: 10}
faults:
  - {at: 5s, do: cut paris-lyon}
  - {at: 7s, do: open room paris}
  - {at: 7s, do: open room lyon}
  - {at: 15s, do: heal paris-lyon}
goals: [gap.p95<1500ms, gap@marseille.p95<500ms, joined>=100%, rooms_lost<1,
        rooms_wrong<1, rooms_refused<1, frozen<5%, sound_gap.p95<1500ms]
