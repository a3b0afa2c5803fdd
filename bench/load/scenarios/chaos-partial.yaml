about: a path flaps, a disk pauses, and a node's media ports close
ramp: 6s
duration: 45s
chat: 500ms
regions:
  - {name: paris, people: 4, cameras: 1, microphones: 2}
  - {name: lyon, people: 4, cameras: 1, microphones: 2}
  - {name: marseille, people: 0}
faults:
  - {at: 2s, do: flap paris-lyon}
  - {at: 14s, do: heal paris-lyon}
  - {at: 15s, do: pause disk paris}
  - {at: 16s, do: open room lyon}
  - {at: 26s, do: close media lyon}
  - {at: 40s, do: open media lyon}
goals: [joined>=100%, gap.p95<8s, sound_gap.p95<6s, frozen<20%, rooms_lost<1, rooms_refused<1]
